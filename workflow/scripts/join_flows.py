"""Rule flow_joined: join the flows of all windows of a long video."""

from contextlib import ExitStack

import numpy as np

from jobs import job, progress
from flowpose.io.flow_file import blend_windows, get_window_pairs, open_flows, write_flows
from flowpose.io.frames_file import read_header

with job(snakemake) as provenance, ExitStack() as files:
    windows = [files.enter_context(open_flows(path)) for path in snakemake.input.windows]
    n_pairs = len(read_header(snakemake.input.frames).index) - 1
    pairs = [get_window_pairs(window, n_pairs) for window in snakemake.params.windows]
    first = windows[0]
    streams = [windows, [window.fb_errors for window in windows]]
    if first.network_flows is not None:
        streams.append([window.network_flows for window in windows])
    flows = zip(*(blend_windows(stream, pairs) for stream in streams), strict=True)
    write_flows(
        snakemake.output[0],
        progress(snakemake, "pair", n_pairs)(flows),
        provenance,
        lossless=False,
        precision="fast" if any(window.precision == "fast" for window in windows) else "exact",
        device=", ".join(sorted({window.device for window in windows})),
        loss=(
            None
            if first.loss is None
            else np.stack([*blend_windows([window.loss.T for window in windows], pairs)], axis=1)
        ),
    )
