"""Convert Human3.6M's original 3D joint positions to VideoPose3D's 3D and 2D label files."""

from running.job import job

from flowpose.labels.datasets.h36m_raw import write_label_files

with job(snakemake):
    inputs, output = snakemake.input, snakemake.output
    others = "code", "settings", "trigger"
    raw = {name: path for name, path in inputs.items() if name not in others}
    write_label_files(raw, output.labels_3d, output.labels_2d)
