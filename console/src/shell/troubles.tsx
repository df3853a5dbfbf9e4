/** The troubles of the node and its cluster, below the header of every view. The overview lists them itself. */

import { api, type Data } from "../api/client";
import { listActions, spellCommand } from "../api/diagnostics";
import { useData } from "../components/data";
import { Icon } from "../components/icons";
import { WithCode } from "../components/with_code";
import { language, translate } from "../texts";
import { t } from "./texts";

export type Trouble = Data<"/nacos/v3/console/health/troubles">[number];

/** Texts by kind. The English ones come from the node, so that they are the same everywhere. */
const CHINESE: Record<string, string> = {
  address_taken: "{first} 被两个成员同时使用：请用 --advertise 为每个成员指定各自的地址",
  application_refused: "有应用的请求反复被拒绝（{reason}）：运行 `nacos-core access report` 查看是哪个应用",
  audit_short: "审计日志即将写满，之后写入最多的用户的记录会在保留期结束前被删除：请把 audit.jsonl 发送到日志收集系统，或调低 --config-history-days",
  awaiting_promotion: "有站点被强制提升，该成员在取得该站点的数据之前不接受写入：若该站点接受写入，请修复链路；若没有站点接受写入，则提升已中断且不会自行继续，请对应当接管的站点再次运行 `nacos-core cluster promote SITE --force`",
  behind: "变更延迟到达或无法到达，存储的数据已过期：请检查磁盘、网络和日志",
  clock_differs: "该机器的时钟与集群时间不一致：请同步所有成员的时钟；多数成员的时钟保持一致 30 秒后，集群时间会随之校正",
  cluster_replaced: "该集群已被 `cluster recover` 取代，{first} 拥有更新的数据，因此该成员拒绝客户端：请停止它，对它自己的数据目录运行 `nacos-core cluster set-aside`，再用 --join {first} 启动",
  command_failed: "一项变更在该成员上意外失败，且尚无其他成员确认其数据：请查看其日志",
  copied_folder: "{first} 使用了 {second} 的数据目录的副本：请将其停止，把该目录移到别处后重新启动",
  auth_forgotten: "该成员启动时没有 --auth，而它的集群已开启鉴权。它最迟在 10 分钟后拒绝客户端：请用 --auth on 启动它；若用 --auth off，任何人都能读取和修改全部数据",
  copy_paused: "该集群从备份恢复，Webhook、定时变更、分批发布以及写入其他集群目录的备份均已暂停：若它取代原集群，请运行 `nacos-core cluster resume`",
  data_key: "该成员的密钥文件无法使用，下次启动可能失败：运行 `nacos-core key status` 查看原因",
  disk_full: "磁盘已满，无法更改存储的数据：请释放空间",
  disk_hangs: "磁盘已有 5 秒未完成写入，该节点无法存储变更：请检查磁盘",
  disk_unreliable: "该节点的磁盘在一周内多次损坏数据。节点已修复数据，但未必每次都能修复：请更换磁盘",
  enforcement_ignored: "有成员未开启鉴权，已强制鉴权的命名空间在该成员上是开放的。请用 --auth observe 或 --auth on 启动它。",
  encryption_stalled: "该成员无法加密仍为明文或使用旧密钥的数据：运行 `nacos-core key status` 查看原因",
  era_refused: "已过时或已被移除的成员被强制提升，该成员与 {all} 互不跟随。双方都保留各自的数据，且可能都接受写入：请停止已过时的一方，并按手册“Sites”页的“A promotion that is not followed”处理",
  file_stuck: "`nacos-core sync` 无法更新文件（{reason}）：原因见该进程的日志",
  folder_damaged: "该成员的数据目录已损坏。其余成员构成多数后它会自行修复：请启动其他成员，或按手册 Failures 一页中的“No majority”处理",
  folder_unmended: "该节点无法检查或修复数据目录，下次启动可能失败：请立即备份，并在其日志中查看原因",
  history_short: "存储的数据连同历史已超过其内存份额的 80%，达到 100% 后写入最多的用户的历史会在保留期结束前被删除：请调低 --config-history-days，或提高{owner}的内存上限",
  leader_unreachable: "无法连接领导者，客户端将被转到其他成员：请修复网络",
  link_broken: "成员 {first} 与 {second} 无法互通：请修复两者之间的网络",
  list_large: "{service}的实例列表已接近 gRPC 客户端可接收的大小上限：请精简实例的元数据，或拆分该服务",
  list_too_large: "{service}的实例列表已超过 gRPC 客户端可接收的大小上限，订阅者只能保留旧列表或没有列表：请精简实例的元数据，或拆分该服务",
  lost_data: "{all} 恢复运行时没有数据，集群已失去多数：请放回数据目录，或用 `nacos-core cluster recover` 从一个成员重建集群",
  member_missing: "成员 {first} 没有响应：请启动它、修复到它的网络，或将其移除",
  member_without_vote: "成员 {first} 没有投票权：同步完成后即可获得；若持续如此，请查看其日志",
  memory_short: "存储的数据已超过其内存份额的 80%，达到 100% 后将拒绝增加数据的写入：请删除数据，或提高{owner}的内存上限",
  no_leader: "当前没有领导者，无法更改配置：请启动超过半数的成员",
  no_majority: "超过半数的成员无法连接，实例列表可能已过期",
  no_spare: "再发生一次故障就可能无法更改配置：请保持至少三个有投票权的成员运行且互通",
  not_a_member: "{first} 在成员列表中，但不是成员：请把它的数据目录（如有）移到别处后启动它，或将其从列表中删除",
  not_listed: "{first} 是成员，但不在成员列表中：请将其加入列表，或运行 `nacos-core cluster remove {first}`",
  old_folder: "该成员从较旧的数据目录副本启动，正在同步：若持续如此，请转移领导权，或把该目录移到别处后重新启动",
  other_cluster: "{first} 应是本集群的成员，但属于另一个集群：请把它的数据目录移到别处后启动它，或将其从成员列表或 --join 中删除",
  old_secret_ends: "旧集群密钥即将到期，届时没有新密钥的成员会被断开：请查看 `nacos-core cluster secret status`，再运行 `nacos-core cluster secret retire`",
  other_history: "该成员的数据目录中有其他成员缺少的已确认写入，因此它拒绝客户端且不再更改数据：请保留该目录，并按手册中的“Two histories”处理",
  primary_unreachable: "主站点（{all}）没有响应，此处无法更改存储的数据：请修复链路；若主站点已丢失，请运行 `nacos-core cluster promote 站点 --force`",
  promotion_unfinished: "站点提升尚未结束：请启动新主站点的成员并修复链路，或用 `nacos-core cluster promote` 切回原站点",
  removed: "该节点已从集群中移除：请将其停止；若要重新加入，请把其数据目录移到别处后启动",
  replaced_member: "{first} 带着 `cluster recover` 之前的数据恢复运行：请停止它，对它的数据目录运行 `nacos-core cluster set-aside`，再让它加入本集群",
  secret_differs: "集群密钥与 {first} 的不同：请为所有成员设置相同的密钥；如需更换，请在启动时把原密钥设为 NACOS_CORE_OLD_CLUSTER_SECRET",
  site_refused: "集群尚未记录该成员的 --site：请在其日志中查看原因",
  standby_lags: "备用站点的延迟超过 --standby-lag-seconds：请检查链路及其磁盘",
  standby_unreachable: "备用站点（{all}）没有响应，因此收不到变更：请修复链路，或启动其成员",
  state_differs: "该成员的数据与其他成员不一致：获取其他成员的数据后将恢复服务",
  state_disputed: "成员之间的数据不一致，且没有多数可判定哪份正确：请启动所有成员；若仍未解决，请查阅手册",
  token_expires: "正在使用的访问令牌将在 14 天内过期或已经过期：请用 `nacos-core token list` 找到它，为相应程序换用新令牌，然后删除旧令牌",
  two_clusters: "{first} 属于另一个集群，该集群的成员或启动选项中有本节点的地址：若要加入该集群，请把本节点的数据目录移到别处，并用完整的成员列表启动；否则请停止那个节点，或在该集群中移除此地址。`/health` 列出双方的数据量",
  unmerged_changes: "集群缺少强制提升之前的一些变更，该成员保留了它们：请用 `nacos-core cluster unmerged` 列出，重新应用仍需要的变更，再用 --dismiss 消除此提示",
  work_held: "强制提升后，定时变更和分批发布已暂停，因为它们可能已在原主站点被取消：请用 `nacos-core changes --open` 查看，撤回或撤销不需要的变更，再运行 `nacos-core cluster resume`",
};

/** The texts of these kinds name a forced promotion themselves. */
const NAME_PROMOTION = new Set(["awaiting_promotion", "primary_unreachable"]);

function describe({ kind, text, members, origin, arguments: given = {}, textParts }: Trouble): string {
  let chinese = CHINESE[kind];
  if (chinese === undefined) return text;
  // The node adds this remedy to several kinds if a standby site exists.
  const promotion = listActions(textParts).find((each) => each.command === "cluster promote" && each.parameters?.length);
  if (promotion && !NAME_PROMOTION.has(kind)) chinese += `；若主站点已失去多数，请在备用站点运行 ${spellCommand(promotion)}`;
  const [first = "", second = ""] = members;
  const { reason = "", name, namespace } = given;
  const service = name ? `命名空间 ${namespace} 中 ${name} ` : "某个服务（运行 `nacos-core status` 查看）";
  const values = { service, reason, first, second, all: members.join("、"), origin, owner: first ? `成员 ${first} ` : "本节点" };
  return translate([text, origin ? `在 {origin} 上，${chinese}` : chinese], values);
}

/** With these kinds, a node takes no changes or refuses its clients. With the others, it still works. */
const OUTAGES = new Set([
  "awaiting_promotion",
  "cluster_replaced",
  "disk_full",
  "disk_hangs",
  "folder_damaged",
  "lost_data",
  "no_leader",
  "no_majority",
  "old_folder",
  "other_history",
  "primary_unreachable",
  "removed",
  "state_differs",
  "state_disputed",
]);

/** The outage of another member is no worse than its loss. */
export function isOutage({ kind, origin }: Trouble): boolean {
  return OUTAGES.has(kind) && !origin;
}

/** The sign before a trouble. An outage has a word and a shape of its own, not only a colour. */
export function Severity({ trouble }: { trouble: Trouble }) {
  if (!isOutage(trouble)) return <Icon name="warning" />;
  return (
    <strong class="outage-tag">
      <Icon name="alert" size={14} />
      {t("outage")}
    </strong>
  );
}

export function TroubleText({ trouble }: { trouble: Trouble }) {
  // Only the text of the node has figures, such as how far a clock is ahead.
  return (
    <span title={language.value === "zh" ? trouble.text : undefined}>
      <WithCode text={describe(trouble)} />
    </span>
  );
}

/** Load the troubles, outages first: a long list is cut. */
export function useClusterTroubles() {
  const load = async (signal: AbortSignal) => {
    const troubles = await api.get("/nacos/v3/console/health/troubles", {}, signal);
    return troubles.toSorted((a, b) => Number(isOutage(b)) - Number(isOutage(a)));
  };
  return useData(load, [], { refreshSeconds: 5 });
}

export function Troubles() {
  const { data } = useClusterTroubles();
  if (!data?.length) return null;
  return (
    <section class={data.some(isOutage) ? "troubles bad" : "troubles"} aria-label={t("troubles")} aria-live="polite" tabIndex={0}>
      {data.map((each) => (
        <p key={each.text}>
          <Severity trouble={each} />
          <TroubleText trouble={each} />
        </p>
      ))}
    </section>
  );
}
