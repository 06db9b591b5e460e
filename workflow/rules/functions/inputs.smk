# What the rules of ../inputs.smk call.
from flowpose.settings import DETECTOR
from planning.code_digest import digest_code
from planning.human36m import locate_raw_positions


class Sources:
    """What a rule needs to read estimates or ground truth, in the formats that the config names.

    `kinds` lists those of "pose", "keypoints", "truth" and "true_flow" that it reads for a sequence.
    """

    def __init__(self, kinds):
        self.kinds = kinds

    def files(self, wildcards):
        """The inputs, with names such as `pose_file`. MediaPipe's estimates are in people.h5."""
        sequence = sequence_of(wildcards)
        files = sequence.source_files(*self.kinds(sequence))
        return {name: given(path) for name, path in files.items()}

    def formats(self, wildcards):
        sequence = sequence_of(wildcards)
        return sequence.sources(*self.kinds(sequence))

    def code(self, script, wildcards):
        """Only the readers of these formats count."""
        sequence = sequence_of(wildcards)
        readers = (item.module for item in sequence.formats(*self.kinds(sequence)))
        return digest_code(script, *readers, without=sequence.unused_modules)

    def environment(self, sequence):
        needs_torch = any(item.needs_torch for item in sequence.formats(*self.kinds(sequence)))
        return TORCH_ENVIRONMENT if needs_torch else ENVIRONMENT


# The frames depend on the estimates only if these select or crop them.
PERSON = Sources(lambda sequence: sequence.sources_of_frames)
ESTIMATES = Sources(lambda sequence: ["pose", "keypoints"])
TRUTH = Sources(lambda sequence: ["truth"])
TRUE_FLOW = Sources(lambda sequence: ["true_flow"])


def searched_frames(sequence):
    """The people are found before the frames are cut and scaled."""
    whole = {"width": None, "max_side": None, "jpeg": False}
    # A person who is chosen by a number or by labels may enter at any time.
    if sequence.settings.person != "largest" or config["threedpw"]:
        whole["count"] = None
    return sequence.values["frames"] | whole


def searched_crop(sequence):
    return None if sequence.crops_to_person else sequence.values["crop"]


def code_of_tracker(script, wildcards):
    """A new look of people.png is not worth repeating all that follows."""
    return digest_code(script, without=("flowpose.pose.estimation.overview",))


def images_for_estimates(wildcards):
    """A sequence's own people.h5 has all that is needed of the video."""
    sequence = sequence_of(wildcards)
    if not sequence.is_tracked:
        return {"frames": locate(sequence, "frames.h5"), "video": video_of(sequence)}
    return {"video": video_of(sequence)} if sequence.settings.estimates.keypoints else {}


def raw_positions(wildcards):
    """The 3D positions of each subject."""
    raw = config["human36m"]["raw"]
    return {subject: given(locate_raw_positions(raw[subject])) for subject in raw}
