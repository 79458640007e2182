"""Runs the tests and examples of the previous release against the current SDKs and server, for `tools/sdk previous`.

The release is extracted from the Git history into bin/.sdk/releases, where its SDKs are replaced with the current
ones. A test is not run if it and the files that it uses are unchanged, because the current tests then cover it.
Java's tests are compiled together, and always run.

test/compat/testdata/RELEASE/differences/LANGUAGE.txt lists the tests that are meant to fail. Each paragraph is a
comment with the reason, followed by one test per line. The check fails if another test fails, or a listed one does not.
A Go test file that no longer compiles inside its package is listed by its path. Skipped tests are printed, not counted.
"""

import argparse
import json
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[1]
WORK = ROOT / "bin/.sdk"
MODULE = "github.com/gesta-db/gesta"
GO_TEST = ("go", "test", "-json", "-vet=off", "-count=1")
MAVEN_TEST = ("mvn", "-B", "-ntp", "-P", "development", "-Dmaven.test.failure.ignore", "test")
JAVA_LIBRARIES = ("protocol", "client", "testkit", "spring")
TIMEOUT = 1200  # seconds for one command, so that a test that hangs ends the run

# Maps each test that ran to the output of its failure, or to None if it passed.
type Results = dict[str, str | None]


def run(directory: Path, *command: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT
    )


def previous_release() -> str:
    """Return the only release whose SDK APIs test/compat keeps."""
    (apis,) = ROOT.glob("test/compat/testdata/*/sdk")
    return apis.parent.name


def extract(release: str, language: str) -> Path:
    """Return a new copy of a release's source, without the server."""
    tree = WORK / "releases" / language / release
    shutil.rmtree(tree, ignore_errors=True)
    tree.mkdir(parents=True)
    command = ["git", "archive", release, ":!internal", ":!test", ":!go.mod"]
    archive = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE)
    if archive.returncode:
        sys.exit(f"cannot extract release {release} from the Git history; use a full clone")
    subprocess.run(["tar", "-xf", "-"], cwd=tree, input=archive.stdout, check=True)
    return tree


def find(tree: Path, *patterns: str) -> list[Path]:
    return sorted(file for pattern in patterns for file in tree.glob(pattern) if file.is_file())


def any_changed(tree: Path, files: Iterable[Path]) -> bool:
    """Report whether one of a release's files is different or missing in the working tree."""
    for file in files:
        current = ROOT / file.relative_to(tree)
        if not current.is_file() or current.read_bytes() != file.read_bytes():
            return True
    return False


def changed_tests(tree: Path, tests: list[Path], programs: list[Path]) -> list[Path]:
    """Return the tests that have changed, or whose fixtures or programs have."""
    changed = []
    for test in tests:
        top, name = test.relative_to(tree).parts[:2]
        directory = tree / top / name if top == "examples" else test.parent
        used = [file for file in find(directory, "**/*") if file not in tests and file.suffix != ".md"]
        if re.search(r"\b(docs|examples|build)/", test.read_text()):
            used += programs
        if any_changed(tree, [test, *used]):
            changed.append(test)
    return changed


def junit_results(file: Path, report: Path, done: subprocess.CompletedProcess[str]) -> Results:
    """Consume the report of a test file. The file itself fails if its run failed outside of a test, or had none."""
    results: Results = {}
    skipped = False
    if report.exists():
        for case in ElementTree.parse(report).iter("testcase"):
            name = f"{file}::{case.attrib['name']}".replace(f"{report.parent}/", "")
            problems = [*case.iter("failure"), *case.iter("error")]
            if problems:
                results[name] = "\n".join(problem.text or problem.tag for problem in problems)
            elif case.find("skipped") is not None:
                print(f"SKIP {name}")
                skipped = True
            else:
                results.setdefault(name, None)
        report.unlink()
    if not (results or skipped) or (done.returncode and not any(results.values())):
        results[str(file)] = f"{done.stdout}exit code {done.returncode}"
    return results


def run_python(tree: Path) -> Results:
    sdk = tree / "sdk/python"
    shutil.rmtree(sdk / "src")
    (sdk / "src").symlink_to(ROOT / "sdk/python/src")
    tests = find(tree, "sdk/python/tests/test_*.py", "examples/**/test_*.py")
    programs = find(tree, "README.md", "docs/*/python.md", "examples/python/*.py", "examples/search/README.md")
    report = tree / "report.xml"
    results: Results = {}
    for test in changed_tests(tree, tests, programs):
        done = run(sdk, sys.executable, "-m", "pytest", "-q", "--tb=short", f"--junit-xml={report}", test)
        results |= junit_results(test.relative_to(tree), report, done)
    return results


def run_typescript(tree: Path) -> Results:
    sdk = tree / "sdk/typescript"
    tests = find(tree, "sdk/typescript/test/*.test.js", "examples/*/src/*.test.ts")
    programs = find(tree, "docs/*/typescript.md", "examples/*/src/*.ts", "sdk/typescript/conformance/*")
    tests = changed_tests(tree, tests, programs)
    if not tests:
        return {}
    shutil.rmtree(sdk / "src")
    shutil.copytree(ROOT / "sdk/typescript/src", sdk / "src")
    for name in ("package.json", "package-lock.json", "tsconfig.json"):
        shutil.copy(ROOT / "sdk/typescript" / name, sdk)
    (sdk / "node_modules").symlink_to(WORK / "tree/sdk/typescript/node_modules")

    built = run(sdk, "node", "scripts/programs.js")  # builds the SDK, and type-checks the release's programs with it
    results: Results = {"sdk/typescript/scripts/programs.js": built.stdout if built.returncode else None}
    report = tree / "report.xml"
    for test in tests:
        file = test.relative_to(tree)
        script = test if test.suffix == ".js" else sdk / "build" / file.with_suffix(".js")
        done = run(sdk, "node", "--test", "--test-reporter=junit", f"--test-reporter-destination={report}", script)
        results |= junit_results(file, report, done)
    return results


def run_java(tree: Path) -> Results:
    """Build a release's tests, programs and example in one Maven reactor with the current libraries."""
    sdk = tree / "sdk/java"
    for directory in ("api/gesta/v1", *(f"sdk/java/{module}" for module in JAVA_LIBRARIES)):
        shutil.rmtree(tree / directory)
        shutil.copytree(ROOT / directory, tree / directory, ignore=shutil.ignore_patterns("target"))
    parent = (ROOT / "sdk/java/pom.xml").read_text()
    (sdk / "pom.xml").write_text(parent.replace("</modules>", "<module>../../examples/java</module></modules>", 1))
    version = (ROOT / "VERSION").read_text().strip()
    done = run(sdk, *MAVEN_TEST, f"-Dgesta.version={version}")
    if done.returncode:
        return {"sdk/java": f"{done.stdout}exit code {done.returncode}"}
    results: Results = {}
    for test in find(tree, "sdk/java/*/src/test/**/*Test.java", "examples/java/src/test/**/*Test.java"):
        module, name = str(test.with_suffix("")).rsplit("/src/test/java/", 1)
        report = Path(module, "target/surefire-reports", f"TEST-{name.replace('/', '.')}.xml")
        results |= junit_results(test.relative_to(tree), report, done)
    return results


def public_go_files(tree: Path) -> list[Path]:
    """Return the examples, and the tests that use only exported names."""
    tests = find(tree, "*_test.go", "client/*_test.go", "gestatest/*_test.go", "views/*_test.go")
    external = [test for test in tests if re.search(r"^package \w+_test$", test.read_text(), re.M)]
    return external + find(tree, "examples/**/*.go", "client/entitytest/entitytest_test.go")


def run_go(tree: Path) -> Results:
    results: Results = {}
    for test in sorted(set(find(tree, "client/*_test.go")) - set(public_go_files(tree))):
        if any_changed(tree, [test]):
            results |= run_in_package(tree, test)
    return results | run_public_go(tree)


def without_benchmarks(source: str) -> str:
    """Remove the benchmarks of a Go file, whose use of internals must not keep its tests from compiling."""
    rest = re.sub(r"^func Benchmark.*\{\n(?:\t.*\n|\n)*\}\n", "", source, flags=re.M)
    for line, alias, path in re.findall(r'^(\t(?:(\w+) )?"([^"\s]+)"\n)', source, re.M):
        use = re.compile(rf"\b{re.escape(alias or Path(path).name)}\.[A-Z]")
        if use.search(source) and not use.search(rest):
            rest = rest.replace(line, "", 1)
    return rest


def run_in_package(tree: Path, test: Path) -> Results:
    """Run the tests of a release's file inside the current package, in place of the current version of the file."""
    file = test.relative_to(tree)
    text = test.read_text()
    names = re.findall(r"^func ((?:Test|Fuzz|Example)\w*)\(", text, re.M)
    if not names:
        return {}
    test.write_text(without_benchmarks(text))
    overlay = tree / "overlay.json"
    overlay.write_text(json.dumps({"Replace": {str(ROOT / file): str(test)}}))
    done = run(ROOT, *GO_TEST, "-short", f"-overlay={overlay}", f"-run=^({'|'.join(names)})$", f"./{file.parent}")
    results = go_results(MODULE, done)
    return {name if "::" in name else str(file): failure for name, failure in results.items()}


def run_public_go(tree: Path) -> Results:
    """Run a release's Go code as packages of the current module, so that it imports the current client and server."""
    files = public_go_files(tree)
    changed = {file.parent for file in files if any_changed(tree, [file])}
    if not changed:
        return {}
    for file in set(find(tree, "**/*.go")) - set(files):
        file.unlink()
    prefix = f"{MODULE}/{tree.relative_to(ROOT)}"
    for file in files:
        text = file.read_text().replace(f'"{MODULE}/examples/', f'"{prefix}/examples/')
        text = text.replace("package entitytest\n", f'package entitytest; import . "{MODULE}/client/entitytest"\n')
        file.write_text(text)
    done = run(ROOT, *GO_TEST, *sorted(changed))
    return go_results(prefix, done)


def go_results(prefix: str, done: subprocess.CompletedProcess[str]) -> Results:
    """Parse the output of `go test -json`. A package itself fails unless it ran all its tests."""
    results: Results = {}
    output: dict[str, str] = defaultdict(str)
    for line in done.stdout.splitlines():
        if not line.startswith("{"):
            continue
        event = json.loads(line)
        name = event.get("ImportPath") or event["Package"].replace(prefix, ".")
        if "Test" in event:
            name += "::" + event["Test"]
        output[name] += event.get("Output", "")
        completed_package = "Test" not in event and "FAIL" in output[name].splitlines()
        if event["Action"] == "pass" and "Test" in event:
            results[name] = None
        elif event["Action"] == "skip" and "Test" in event:
            print(f"SKIP {name}")
        elif event["Action"] == "fail" and not completed_package:
            results[name] = output[event.get("FailedBuild", name)] or "failed"
    if done.returncode and not any(results.values()):
        results["go test"] = f"{done.stdout}exit code {done.returncode}"
    return results


def intended_differences(listing: Path) -> set[str]:
    if not listing.exists():
        return set()
    tests = set()
    for paragraph in re.findall(r"(?:.+\n?)+", listing.read_text()):
        lines = paragraph.splitlines()
        if not lines[0].startswith("# "):
            sys.exit(f"{listing}: add a comment with the reason above {lines[0]}")
        tests |= {line for line in lines if not line.startswith("#")}
    return tests


def check(release: str, language: str, results: Results) -> bool:
    """Print the results, and report whether exactly the listed tests failed."""
    listing = Path("test/compat/testdata", release, "differences", f"{language}.txt")
    intended = intended_differences(ROOT / listing)
    failed = {test for test, failure in results.items() if failure is not None}
    for test in sorted(failed - intended):
        print(f"FAIL {test}\n{results[test]}\nIf this difference is intended, add the test to {listing}.\n")
    for test in sorted(intended - failed):
        print(f"STALE {test}\nThis test no longer fails. Remove it from {listing}.\n")
    summary = f"{len(results)} tests, {len(failed & intended)} intended differences" if results else "nothing to run"
    print(f"{'ok' if failed == intended else 'FAILED'} {release} {language}: {summary}", flush=True)
    return failed == intended


def main() -> int:
    runners = {"python": run_python, "typescript": run_typescript, "java": run_java, "go": run_go}
    parser = argparse.ArgumentParser(prog="tools/sdk previous")
    parser.add_argument("language", choices=runners, nargs="?")
    arguments = parser.parse_args()
    if not shutil.which("gesta"):
        sys.exit("gesta is not in PATH; run make build, and add bin to PATH")
    languages = [arguments.language] if arguments.language else list(runners)
    passed = True
    release = previous_release()
    for language in languages:
        results = runners[language](extract(release, language))
        passed &= check(release, language, results)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
