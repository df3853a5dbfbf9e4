/** Icons, drawn as lines in a square of 16 pixels. */

const PATHS = {
  add: "M8 3v10M3 8h10",
  alert: "M8 2.5 14 13H2L8 2.5ZM8 6.5v3M8 11.2v.1",
  back: "M9.5 3.5 5 8l4.5 4.5",
  check: "m3 8.5 3.2 3L13 4.5",
  chevron: "m4.5 6.5 3.5 3.5 3.5-3.5",
  clock: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2ZM8 5v3.2l2 1.3",
  close: "m4 4 8 8M12 4l-8 8",
  cluster: "M8 2.2 13 5v6l-5 2.8L3 11V5l5-2.8ZM3 5l5 3 5-3M8 8v5.8",
  copy: "M5.5 5.5h7.5V13H5.5zM3 10.5V3h7.5",
  download: "M8 2.5v8M4.5 7.5 8 11l3.5-3.5M3 13.5h10",
  edit: "m3 13 .6-2.9L10.8 3l2.2 2.2-7.1 7.2L3 13Z",
  file: "M4 2h5l3 3v9H4zM9 2v3h3M6 8.5h4M6 11h4",
  filter: "M2.5 3.5h11L9.5 8.3v4.2l-3-1.5V8.3L2.5 3.5Z",
  forward: "M6.5 3.5 11 8l-4.5 4.5",
  gauge: "M3.2 12.5a6 6 0 1 1 9.6 0M8 9.5l2.6-3.6",
  history: "M2.6 8a5.4 5.4 0 1 0 1.7-3.9L2.5 5.8M2.5 2.8v3h3M8 5.2V8l2 1.4",
  home: "M2.5 7.5 8 2.5l5.5 5M4 6.5v7h3v-4h2v4h3v-7",
  key: "M9.8 2.8a3.4 3.4 0 1 1-2.6 5.4L3 12.4V14h2l.5-1.5L7 12l.4-1.6 1.1-1M10.6 5.4h.1",
  language: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2ZM2.2 8h11.6M8 2c2 1.7 2.6 3.7 2.6 6S10 12.3 8 14C6 12.3 5.4 10.3 5.4 8S6 3.7 8 2Z",
  lock: "M4 7h8v6.5H4zM5.5 7V5a2.5 2.5 0 0 1 5 0v2",
  logout: "M6.5 3H3v10h3.5M10 5l3 3-3 3M13 8H6.5",
  menu: "M2.5 4.5h11M2.5 8h11M2.5 11.5h11",
  monitor: "M2 12.5h12M3.5 10.5 6 6.8l2.4 2L12.5 4",
  moon: "M13 9.6A5.4 5.4 0 0 1 6.4 3 5.4 5.4 0 1 0 13 9.6Z",
  more: "M3.5 8h.1M8 8h.1M12.5 8h.1",
  namespace: "M2.5 5 8 2.2 13.5 5 8 7.8 2.5 5ZM2.5 8 8 10.8 13.5 8M2.5 11 8 13.8l5.5-2.8",
  plug: "M5.8 2.5v3M10.2 2.5v3M4 5.5h8V8a4 4 0 0 1-8 0V5.5ZM8 12v2",
  refresh: "M13.4 8a5.4 5.4 0 1 1-1.7-3.9l1.8 1.7M13.5 2.8v3h-3",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9ZM10.3 10.3l3.2 3.2",
  service: "M3 3h10v4H3zM3 9h10v4H3zM5.3 5h.1M5.3 11h.1",
  sun: "M8 5.2a2.8 2.8 0 1 0 0 5.6 2.8 2.8 0 0 0 0-5.6ZM8 1.5v1.3M8 13.2v1.3M1.5 8h1.3M13.2 8h1.3M3.4 3.4l.9.9M11.7 11.7l.9.9M3.4 12.6l.9-.9M11.7 4.3l.9-.9",
  trash: "M3 4.5h10M6.2 4.5v-2h3.6v2M4.3 4.5l.6 9h6.2l.6-9",
  upload: "M8 11V3M4.5 6 8 2.5 11.5 6M3 13.5h10",
  user: "M8 2.5a2.7 2.7 0 1 0 0 5.4 2.7 2.7 0 0 0 0-5.4ZM2.8 13.6c.6-2.6 2.6-3.9 5.2-3.9s4.6 1.3 5.2 3.9",
  users: "M6 3a2.4 2.4 0 1 0 0 4.8A2.4 2.4 0 0 0 6 3ZM1.8 13c.4-2.2 2-3.4 4.2-3.4s3.8 1.2 4.2 3.4M10.6 3.2a2.3 2.3 0 0 1 0 4.4M11.8 9.9c1.4.4 2.2 1.5 2.5 3.1",
  warning: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2ZM8 5v3.5M8 10.9v.1",
} as const;

export type IconName = keyof typeof PATHS;

/** Decoration beside a text. A button with an icon alone needs a label of its own: see `IconButton`. */
export function Icon({ name, size = 16 }: { name: IconName; size?: number }) {
  return (
    <svg class="icon" width={size} height={size} viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
