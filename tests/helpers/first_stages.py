"""The initial estimate from our own tracks, without decoding the frames."""

from flowpose.estimates.assembly.frame_choice import choose_frames
from flowpose.estimates.assembly.sources import Sources
from flowpose.io.video.decoding import probe_video
from flowpose.stages.assemble_estimates import assemble_estimates


def assemble_tracks(tracks, settings, video=None, **keys):
    sources, whole = Sources(tracks, tracks), probe_video(video) if video else tracks.people.header
    header = choose_frames(tracks.source, whole, sources, settings, only_with_person=True)
    return assemble_estimates(sources, settings, header=header, video=video, **keys)
