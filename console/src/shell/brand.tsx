export function Brand() {
  return (
    <span class="brand">
      <svg width="20" height="20" viewBox="0 0 32 32" aria-hidden="true">
        <path d="M9 23V9l14 14V9" />
      </svg>
      nacos-core
    </span>
  );
}
