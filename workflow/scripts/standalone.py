"""Run the script of a rule alone, for example in a debugger.

Snakemake makes the inputs of an example job in standalone/inputs. The script then runs in this
process, and writes its outputs and its log to standalone/<script>.
"""

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

from snakemake.api import SnakemakeApi
from snakemake.cli import parse_config
from snakemake.jobs import Job
from snakemake.settings.types import ConfigSettings, DAGSettings, ResourceSettings
from snakemake.utils import available_cpu_count

_SNAKEFILE = Path(__file__).resolve().parents[2] / "Snakefile"
_FOLDER = Path("standalone")

# Changes of the config for scripts that the demo does not use.
_DIS = ["dataset=fast", "flow={model: dis, adaptation: fuse}"]
_ABLATION = [*_DIS, "ablation={no repair: {pose: {repair: false}}}"]
_CONFIGS = {
    "estimate_dis_flow": _DIS,
    "adapt_dis_flow": _DIS,
    "adapt_flow": ["dataset=fused", "flow={adaptation: fuse}"],
    "finetune_paper": ["dataset=paper", "mode=paper"],
    "join_flows": [*_DIS, "dataset=windows", "windows=2"],
    "tabulate_ablation": _ABLATION,
}
# Wildcards other than the sequence, the cycle and the window, which are the first ones.
_WILDCARDS = {
    "export_pose": {"format": "csv"},
    "export_flow": {"format": "flo"},
    "fetch_download": {"package": "pose2sim"},
    "unpack_download": {
        "package": "pose2sim",
        "member": "Pose2Sim/Demo_SinglePerson/videos/cam01.mp4",
    },
}
# The data of these scripts cannot be downloaded by the workflow.
_WITHOUT_EXAMPLE = {
    "make_labels": "Human3.6M: set human36m.raw, and pass --configfile config/h36m.yaml",
    "assemble_true_flow": "a true flow, as of MPI-Sintel: pass --configfile config/sintel.yaml",
}


def mock_snakemake(script: Path) -> SimpleNamespace:
    """Prepare the job that the command line selects, and make its inputs.

    Args:
        script: The script that is run.

    Returns:
        A stand-in for the object `snakemake` that Snakemake would give to the script.
    """
    args = _parse_arguments()
    if script.stem in _WITHOUT_EXAMPLE and not args.configfile:
        sys.exit(f"{script.name} needs {_WITHOUT_EXAMPLE[script.stem]}")
    if not args.target:
        args.config = [f"results={_FOLDER}/inputs", *_CONFIGS.get(script.stem, []), *args.config]
    with SnakemakeApi() as api:
        # Snakemake's public interface does not give rules and jobs.
        workflow = api.workflow(
            ResourceSettings(cores=available_cpu_count()),
            ConfigSettings(config=parse_config(args.config), configfiles=args.configfile),
            snakefile=_SNAKEFILE,
        )._workflow
        workflow.dag_settings = DAGSettings()
        workflow._prepare_dag(forceall=False, ignore_incomplete=True, lock_warn_only=True)
        job = _find_job(workflow, script, args.target)
        _make_inputs(job, args)
        output, log = _redirect(job, _FOLDER / script.stem)
        print(f"\n{script.name} writes:", *output, *log, sep="\n    ", file=sys.stderr)
        return SimpleNamespace(
            rule=job.rule.name,
            wildcards=job.wildcards,
            input=type(job.input)(job.input, plainstr=True),
            output=output,
            log=log,
            params=job.params,
            threads=job.threads,
            resources=job.resources,
            config=workflow.globals["config"],
        )


def _parse_arguments() -> argparse.Namespace:
    """Read the target and the config from the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "target",
        nargs="?",
        type=os.path.normpath,
        help="an output of a real job, to use instead of the example; its inputs are real results",
    )
    list_option = {"nargs": "+", "default": [], "help": "as for Snakemake, after the target"}
    parser.add_argument("--configfile", type=Path, **list_option)
    parser.add_argument("--config", metavar="KEY=VALUE", **list_option)
    return parser.parse_args()


def _find_job(workflow, script: Path, target: str | None) -> Job:
    """The script's job that makes the target, or its example."""
    example = {
        "sequence": next(iter(workflow.globals["SEQUENCES"]), ""),
        "cycle": "1",
        "window": workflow.globals["WINDOWS"][0],
    } | _WILDCARDS.get(script.stem, {})
    for rule in workflow.rules:
        if Path(rule.script or "").name != script.name:
            continue
        if not target and not rule.wildcard_names <= example.keys():
            sys.exit(f"{script.name} has no example: name one of its outputs")
        path = target or next(iter(rule.products())).apply_wildcards(example)
        if rule.is_producer(path):
            return Job(rule, workflow.dag, rule.get_wildcards(path))
    sys.exit(f"With this config, {script.name} does not make {target or 'anything'}.")


def _make_inputs(job: Job, args: argparse.Namespace) -> None:
    """Let Snakemake bring the inputs of a job up to date."""
    command = [sys.executable, "-m", "snakemake", "--snakefile", _SNAKEFILE, "--cores", "all"]
    command += ["--configfile", *args.configfile] if args.configfile else []
    command += ["--config", *args.config] if args.config else []
    rules = job.dag.workflow.rules
    generated = [path for path in job.input if any(rule.is_producer(path) for rule in rules)]
    if generated and subprocess.call([*command, "--", *generated]):
        sys.exit("Snakemake could not make the inputs.")


def _redirect(job: Job, folder: Path) -> tuple[list[str], list[str]]:
    """The outputs and logs of a job, with their names, in another folder, which is emptied."""
    shutil.rmtree(folder, ignore_errors=True)
    common = os.path.commonpath([Path(path).parent for path in [*job.output, *job.log]])

    def redirect_path(path: str) -> str:
        new = folder / Path(path).relative_to(common)
        new.parent.mkdir(parents=True, exist_ok=True)
        return str(new)

    return type(job.output)(job.output, custom_map=redirect_path), type(job.log)(
        job.log, custom_map=redirect_path
    )
