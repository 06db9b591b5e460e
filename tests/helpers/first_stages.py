"""The initial estimate from our own tracks, without decoding the frames."""

from flowpose.io.video.decoding import probe_video
from flowpose.people.frame_choice import choose_frames
from flowpose.people.join import assemble_estimates
from flowpose.people.matching import Sources


def assemble_tracks(tracks, settings, video=None, **keys):
    sources, whole = Sources(tracks, tracks), probe_video(video) if video else tracks.people.header
    header = choose_frames(tracks.source, whole, sources, settings, only_with_person=True)
    return assemble_estimates(sources, settings, header=header, video=video, **keys)
