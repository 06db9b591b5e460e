"""Time a finetuning and the flow after it on a few frames."""

import json

from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.network import open_network
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages._timing import Sample, time_finetuning
from flowpose.stages.finetune import configure_for_training
from flowpose.storage.atomic import write_text
from flowpose.storage.frames_file import open_frames
from flowpose.storage.pose_file import read_first_estimate
from jobs import digest_network_code, get_cache, get_device, job, read_settings

inputs, device = snakemake.input, get_device(snakemake)

with job(snakemake), open_frames(inputs.frames) as frames:
    settings = FinetuningSettings(**read_settings(inputs.finetuning))
    flow, weights = FlowSettings(**read_settings(inputs.network)), inputs.get("weights") or None
    sample = Sample.choose(frames, "exact" in (flow.inference, settings.mode))
    first = read_first_estimate(inputs.estimate, inputs.keypoints)
    cache = Cache(get_cache(snakemake), digest_network_code(snakemake), sample.frames)
    with open_network(configure_for_training(flow, settings), weights, device, 1, cache) as network:
        timing = time_finetuning(sample, first, network, flow, settings, snakemake.resources.mem_mb)
        # The weights and their checkpoint.
        weights_bytes = 2 * sum(tensor.nbytes for tensor in network.model.state_dict().values())
    write_text(snakemake.output[0], json.dumps(timing | {"weights_bytes": weights_bytes}))
