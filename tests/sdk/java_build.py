"""Build of the Java client programs. Maven and javac are needed only for the build, not to run the programs."""

import os
from pathlib import Path

from harness import HERE, build_if_changed, run

FOLDER = HERE / "java"
POM = FOLDER / "pom.xml"
SPRING = HERE / "spring"
FRAMEWORKS = HERE / "frameworks"
SHORT_RUN = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData")
"""Options for programs that end before the optimizing compiler pays off."""
SMALL_JVM = ("-Xmx128m", *SHORT_RUN)
MAVEN_OPTS = " ".join([*SHORT_RUN, os.environ.get("MAVEN_OPTS", "")])
TOOLCHAIN = ("java", "javac", "mvn")


def build(module: str, program: str, *shared: Path) -> list[str]:
    """Build a program from the sources of its module and the shared sources; return its command line."""
    folder = FOLDER / module
    sources = [*shared, *sorted(folder.glob("*.java"))]
    class_path = compile_sources(["--projects", module], [POM, folder / "pom.xml"], sources, folder / "target")
    return ["java", *SMALL_JVM, "-classpath", class_path, program]


def build_spring(line: str, program: str = "Application") -> list[str]:
    """Build the programs with a profile, which is a version of Spring Boot; return the command line of one."""
    target = SPRING / "target" / line
    sources = sorted(SPRING.glob("*.java"))
    class_path = compile_sources(["--activate-profiles", line], [SPRING / "pom.xml"], sources, target)
    return ["java", *SMALL_JVM, "-classpath", class_path, f"application.{program}"]


def build_spring_with(profile: str, program: str) -> list[str]:
    """Build a program such as `pool.Pool`, which needs the libraries of another profile; return its command line."""
    choice, sources = ["--activate-profiles", f"boot3,{profile}"], [SPRING / f"{program.replace('.', '/')}.java"]
    class_path = compile_sources(choice, [SPRING / "pom.xml"], sources, SPRING / "target" / profile)
    return ["java", *SMALL_JVM, "-classpath", class_path, program]


def build_framework(module: str, program: str) -> list[str]:
    """Build the program with Dubbo, Seata or Sentinel; return its command line."""
    folder = FRAMEWORKS / module
    sources = [FRAMEWORKS / "Commands.java", *sorted(folder.glob("*.java"))]
    poms = [FRAMEWORKS / "pom.xml", folder / "pom.xml"]
    class_path = compile_sources(["--projects", module], poms, sources, folder / "target")
    return ["java", "-Xmx256m", *SHORT_RUN, "-classpath", class_path, program]


def compile_sources(choice: list[str], poms: list[Path], sources: list[Path], target: Path) -> str:
    """Compile the sources and return the class path with all libraries.

    Maven runs only if one of `poms` (that of the root first) or a source has changed. `choice` are the options that
    select a module or profile.
    """
    root = poms[0].parent
    jars = str(target / "lib" / "*")
    classes = target / "classes"

    def resolve_and_compile() -> None:
        run(["mvn", "--batch-mode", "--quiet", *choice], root, MAVEN_OPTS=MAVEN_OPTS)
        javac = ["javac", "--release", "25", "-classpath", jars, "-d", str(classes)]
        run([*javac, *(f"-J{option}" for option in SHORT_RUN), *map(str, sources)], root)

    build_if_changed(target, [*poms, *sources], resolve_and_compile)
    return f"{classes}:{jars}"
