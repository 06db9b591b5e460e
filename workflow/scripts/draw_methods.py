"""Draw an example of some methods, and the mean errors of all, in one figure."""

from flowpose.storage.loss_file import read_loss
from flowpose.tables.study import Study, read_means
from flowpose.viz.methods_figure import draw_methods, read_example
from jobs import job

with job(snakemake):
    inputs, names = snakemake.input, snakemake.params.examples
    study = Study.from_dict(snakemake.params.contents)
    with_flow = [name for name in names if study.methods[name].has_flow]
    poses = dict(zip(names, inputs.example_poses, strict=True))
    flows = dict(zip(with_flow, inputs.get("example_flows") or [], strict=True))
    draw_methods(
        read_example(inputs.frames, inputs.truth, poses, flows),
        read_means(study, list(inputs.scores)),
        [read_loss(path) for path in inputs.get("losses") or []],
        *snakemake.output,
        title=study.dataset,
    )
