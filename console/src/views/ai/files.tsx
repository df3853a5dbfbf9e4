/** The files of a version, and their differences from another one. Users upload them, so they are only shown as text. */

import { queryValue, setQuery } from "../../address";
import { Empty, Show, useData } from "../../components/data";
import { Difference, Editor } from "../../components/editor";
import { Choice } from "../../components/fields";
import { type Content, languageOf, loadContent, mainFile, type Resource, type StoredFile } from "./resources";
import { t } from "./texts";

interface FilesProps {
  resource: Resource;
  content: Content;
}

/** Return the path in the address if it is one of `paths`, else the main file, else the first. */
function choosePath(resource: Resource, paths: readonly string[]): string {
  return [queryValue("file"), mainFile(resource.resourceType)].find((each) => paths.includes(each)) ?? paths[0] ?? "";
}

function FileChoice({ path, paths }: { path: string; paths: readonly string[] }) {
  const options = paths.map((value) => ({ value, text: value }));
  return <Choice label={t("file")} value={path} onChange={(file) => setQuery({ file })} options={options} />;
}

export function Files({ resource, content }: FilesProps) {
  const paths = content.files.map((each) => each.path);
  const path = choosePath(resource, paths);
  const file = content.files.find((each) => each.path === path);
  return (
    <>
      <div class="filters">
        <FileChoice path={path} paths={paths} />
        {file?.executable && <span class="tag">{t("executable")}</span>}
      </div>
      {file?.encoding === "base64" ? (
        <Empty title={t("binary", { count: atob(file.content).length })} />
      ) : (
        <Editor key={`${content.version} ${content.updateTime} ${path}`} label={path} initialValue={file?.content ?? ""} type={languageOf(path)} isReadOnly />
      )}
    </>
  );
}

export function Differences({ resource, content }: FilesProps) {
  const names = resource.versions.map((each) => each.version);
  const others = names.filter((each) => each !== content.version).reverse();
  const base = others.find((each) => each === queryValue("base")) ?? names[names.indexOf(content.version) - 1] ?? others.at(-1);
  const loaded = useData(async (signal) => (base ? loadContent(resource, base, signal) : null), [resource, base]);
  if (!base) return <Empty title={t("single")} />;
  const choice = (
    <label>
      {t("compareWith")}{" "}
      <select value={base} onChange={(event) => setQuery({ base: event.currentTarget.value })}>
        {others.map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
    </label>
  );
  return (
    <Show of={loaded}>
      {(old) => {
        if (!old) return null;
        const [before, after] = [byPath(old), byPath(content)];
        const differs = (path: string) =>
          before.get(path)?.content !== after.get(path)?.content || before.get(path)?.encoding !== after.get(path)?.encoding;
        const paths = [...new Set([...before.keys(), ...after.keys()])].filter(differs).sort();
        const path = choosePath(resource, paths);
        const [left, right] = [before.get(path), after.get(path)];
        const label = (file: StoredFile | undefined, version: string) => (file ? version : t("absent", { version }));
        return (
          <>
            <div class="filters">
              {choice}
              {path && <FileChoice path={path} paths={paths} />}
              <span class="count">{t("differing", { count: paths.length })}</span>
            </div>
            {!path ? (
              <Empty title={t("same")} />
            ) : left?.encoding === "base64" || right?.encoding === "base64" ? (
              <Empty title={t("binaryDiffers")} />
            ) : !left?.content && !right?.content ? (
              <Empty title={t("emptyDiffers")} />
            ) : (
              <Difference
                key={`${old.version} ${content.version} ${content.updateTime} ${path}`}
                labels={[label(left, old.version), label(right, content.version)]}
                before={left?.content ?? ""}
                after={right?.content ?? ""}
                type={languageOf(path)}
              />
            )}
          </>
        );
      }}
    </Show>
  );
}

function byPath(content: Content): Map<string, StoredFile> {
  return new Map(content.files.map((each) => [each.path, each]));
}
