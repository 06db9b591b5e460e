# Videos, estimates and ground truth of any format become HDF5 files of the frames that are used.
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

    def environment(self, wildcards):
        sequence = sequence_of(wildcards)
        needs_torch = any(item.needs_torch for item in sequence.formats(*self.kinds(sequence)))
        return TORCH_ENVIRONMENT if needs_torch else ENVIRONMENT


# The frames depend on the estimates only if these select or crop them.
PERSON = Sources(lambda sequence: sequence.sources_of_frames)
ESTIMATES = Sources(lambda sequence: ["pose", "keypoints"])
TRUTH = Sources(lambda sequence: ["truth"])
TRUE_FLOW = Sources(lambda sequence: ["true_flow"])


def searched_frames(wildcards):
    """The people are found before the frames are cut and scaled."""
    whole = {"count": None, "width": None, "max_side": None, "jpeg": False}
    return sequence_of(wildcards).values["frames"] | whole


def searched_crop(wildcards):
    sequence = sequence_of(wildcards)
    return None if sequence.crops_to_person else sequence.values["crop"]


def code_of_tracker(script, wildcards):
    """A new look of people.png is not worth repeating all that follows."""
    return digest_code(script, without=("flowpose.pose.estimation.overview",))


rule find_people:
    """Track all people with MediaPipe Pose and optical flow, for sequences without estimates."""
    input:
        video=video,
        detector=DETECTOR,
        landmarks=lambda wildcards: given(sequence_of(wildcards).settings.mediapipe_model),
        settings=settings_file(code_of_tracker),
    output:
        people=f"{CACHE}/people.h5",
        table=f"{RESULTS}/people.tsv",
        picture=f"{RESULTS}/people.png",
    log:
        f"{LOGS}/find_people.log",
    benchmark:
        f"{LOGS}/people.benchmark.tsv"
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        fps=setting("fps"),
        frames=searched_frames,
        crop=searched_crop,
        allow_nobody=fact("allows_nobody"),
    script:
        "../scripts/find_people.py"


rule extract_frames:
    """Decode the frames that are used, cropped and scaled."""
    input:
        unpack(PERSON.files),
        video=video,
        settings=settings_file(PERSON.code),
    output:
        kept("frames", f"{CACHE}/frames.h5"),
    log:
        f"{LOGS}/extract_frames.log",
        # The memory that flow jobs reserve depends on it.
        size_px=f"{LOGS}/extract_frames.size",
    benchmark:
        f"{LOGS}/frames.benchmark.tsv"
    priority: in_order
    conda:
        PERSON.environment
    # With fewer cores than a network, this would run for all videos while the network waits.
    threads: 1 if dataset.keeps("frames") else 4
    params:
        fps=setting("fps"),
        frames=setting("frames"),
        crop=setting("crop"),
        person=setting("person"),
        estimates=PERSON.formats,
        only_with_person=fact("is_tracked"),
        fixed_crop=fact("has_fixed_crop"),
    script:
        "../scripts/extract_frames.py"


def images_for_estimates(wildcards):
    """A sequence's own people.h5 has all that is needed of the video."""
    sequence = sequence_of(wildcards)
    if not sequence.is_tracked:
        return {"frames": locate(sequence, "frames.h5"), "video": video_of(sequence)}
    return {"video": video_of(sequence)} if sequence.settings.estimates.keypoints else {}


rule assemble_estimates:
    """The estimated pose and keypoints in the frames that are used, and the sparse flow."""
    input:
        unpack(ESTIMATES.files),
        unpack(images_for_estimates),
        settings=settings_file(ESTIMATES.code),
    output:
        pose=f"{CACHE}/pose_0.h5",
        keypoints=f"{CACHE}/keypoints.h5",
    log:
        f"{LOGS}/assemble_estimates.log",
    priority: POSE_PRIORITY
    conda:
        ESTIMATES.environment
    params:
        mode=setting("mode"),
        fps=setting("fps"),
        frames=setting("frames"),
        crop=setting("crop"),
        person=setting("person"),
        focal_length=setting("focal_length"),
        intrinsics=setting("intrinsics"),
        estimates=ESTIMATES.formats,
        fixed_crop=fact("has_fixed_crop"),
        calibrated_size=fact("calibrated_size"),
    script:
        "../scripts/assemble_estimates.py"


rule assemble_truth:
    """The ground truth of the joints, in the frames that are used."""
    input:
        unpack(TRUTH.files),
        frames=shared("frames.h5"),
        settings=settings_file(TRUTH.code),
    output:
        f"{CACHE}/truth.h5",
    log:
        f"{LOGS}/assemble_truth.log",
    # Before the flows, so that bad labels are found early.
    priority: 1
    conda:
        TRUTH.environment
    params:
        truth=lambda wildcards: TRUTH.formats(wildcards)["truth"],
    script:
        "../scripts/assemble_truth.py"


rule assemble_true_flow:
    """The ground truth of the flow, for the same frames. Without masks, it needs the person."""
    input:
        unpack(TRUE_FLOW.files),
        estimate=shared("pose_0.h5"),
        keypoints=shared("keypoints.h5"),
        settings=settings_file(TRUE_FLOW.code),
    output:
        f"{CACHE}/true_flow.h5",
    log:
        f"{LOGS}/assemble_true_flow.log",
    priority: 1
    conda:
        TRUE_FLOW.environment
    params:
        true_flow=lambda wildcards: TRUE_FLOW.formats(wildcards).get("true_flow"),
    script:
        "../scripts/assemble_true_flow.py"


def raw_positions(wildcards):
    """The 3D positions of each subject."""
    raw = config["human36m"]["raw"]
    return {subject: given(locate_raw_positions(raw[subject])) for subject in raw}


if config["human36m"] and config["human36m"]["raw"]:

    rule make_labels:
        """The labels of Human3.6M in the format of VideoPose3D, from the original files."""
        input:
            unpack(raw_positions),
            settings=settings_file(),
        output:
            labels_3d=f"{dataset.labels}/data_3d_h36m.npz",
            labels_2d=f"{dataset.labels}/data_2d_h36m_gt.npz",
        log:
            f"{dataset.labels}/logs/make_labels.log",
        priority: CHECK_PRIORITY
        conda:
            TORCH_ENVIRONMENT
        resources:
            data_check_lock=WHOLE_LOCK,
        params:
            human36m={
                "joints_2d": config["human36m"]["joints_2d"],
                "subjects": list(config["human36m"]["raw"]),
            },
        script:
            "../scripts/make_labels.py"
