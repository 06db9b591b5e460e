"""Time the first flow on a few frames, and measure the disk that it takes."""

import json
from contextlib import ExitStack

from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.opening import open_estimator
from flowpose.settings import FlowSettings
from flowpose.stages._timing import Sample, time_flow
from flowpose.storage.atomic import write_text
from flowpose.storage.frames_file import open_frames
from jobs import digest_network_code, get_cache, get_device, job, read_settings

inputs, device = snakemake.input, get_device(snakemake)

with job(snakemake) as provenance, open_frames(inputs.frames) as frames, ExitStack() as stack:
    flow, weights = FlowSettings(**read_settings(inputs.network)), inputs.get("weights") or None
    if flow.inference == "exact":
        # This imports PyTorch, which dense inverse search and int8 do not need.
        from flowpose.flow.networks.network import open_network

        estimator = stack.enter_context(open_network(flow, weights, device, 1))
    else:
        cache = Cache(get_cache(snakemake), digest_network_code(snakemake))
        estimator = stack.enter_context(open_estimator(flow, weights, device, 1, cache))
    timing = time_flow(Sample.choose(frames, flow.inference == "exact"), estimator, provenance)
    write_text(snakemake.output[0], json.dumps(timing))
