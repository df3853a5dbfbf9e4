/** The places of the boxes and arrows of a map. Calls go from left to right. */

import { type EdgeLabel, Graph, type GraphLabel, layout, type NodeLabel } from "@dagrejs/dagre";

export interface Box {
  left: number;
  top: number;
  width: number;
  height: number;
}

export interface Sizes {
  neighbourWidth: number;
  centreWidth: number;
  gap: number;
}

const CENTRE = "centre";
/** Two lines for a name, and one for the facts. */
const BOX_HEIGHT = 58;
const BOX_GAP = 6;
/** The arrows that end at the centre are spread over this part of its height. */
const PORTS_SHARE = 0.6;

/** Return the boxes of the centre and its neighbours, each neighbour with the path of its arrow. */
export function arrange(callersCount: number, calleesCount: number, sizes: Sizes) {
  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>();
  graph.setGraph({ rankdir: "LR", nodesep: BOX_GAP, edgesep: 0, ranksep: sizes.gap }).setDefaultEdgeLabel(() => ({}));
  graph.setNode(CENTRE, { width: sizes.centreWidth, height: BOX_HEIGHT });
  const add = (side: string, count: number) =>
    Array.from({ length: count }, (_, index) => {
      graph.setNode(`${side} ${index}`, { width: sizes.neighbourWidth, height: BOX_HEIGHT });
      return `${side} ${index}`;
    });
  const [callers, callees] = [add("caller", callersCount), add("callee", calleesCount)];
  for (const id of callers) graph.setEdge(id, CENTRE);
  for (const id of callees) graph.setEdge(CENTRE, id);
  layout(graph, { disableOptimalOrderHeuristic: true }); // no arrows cross, so the order of the list can stay

  const boxOf = (id: string): Box => {
    const { x = 0, y = 0, width, height } = graph.node(id);
    return { left: x - width / 2, top: y - height / 2, width, height };
  };
  const centre = boxOf(CENTRE);
  const middle = (box: Box) => box.top + box.height / 2;
  const port = (index: number) => middle(centre) + centre.height * PORTS_SHARE * ((index + 0.5) / calleesCount - 0.5);
  return {
    width: graph.graph().width ?? 0,
    height: graph.graph().height ?? 0,
    centre,
    callers: callers.map(boxOf).map((box) => ({ box, path: drawArrow(box.left + box.width, middle(box), centre.left, middle(centre)) })),
    callees: callees.map(boxOf).map((box, index) => ({ box, path: drawArrow(centre.left + centre.width, port(index), box.left, middle(box)) })),
  };
}

function drawArrow(fromX: number, fromY: number, toX: number, toY: number): string {
  const [headX, bendX] = [toX - 8, (fromX + toX - 8) / 2];
  return `M${fromX} ${fromY}C${bendX} ${fromY} ${bendX} ${toY} ${headX} ${toY}h1`;
}
