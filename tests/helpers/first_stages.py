"""The initial estimate from the tracker's people, without decoding the frames."""

from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.frames.extract_frames import choose_frames
from flowpose.frames.video.decoding import probe_video


def assemble_tracks(tracks, settings, video=None, **keys):
    whole = probe_video(video) if video else tracks.header
    header = choose_frames(tracks.source, whole, tracks, settings, only_with_person=True)
    return assemble_estimates(tracks, tracks, settings, header=header, video=video, **keys)
