# flowpose's own person tracker, which provides the initial pose and keypoints unless another tool
# does.
from flowpose.settings import DETECTOR, LANDMARKS
from flowpose.settings.video import unpack_detector
from planning.resources import TRACKER_MB


rule find_people:
    """Detect and track all people in a video, and estimate their poses with MediaPipe."""
    input:
        code=code("people/find_people"),
        settings=settings("sequences/{sequence}/people"),
        video=video,
        detector=DETECTOR,
        landmarks=lambda w: given(dataset[w.sequence].settings.landmarks or LANDMARKS),
        weights=lambda w: given(unpack_detector(dataset[w.sequence].settings.detector)[1]),
        trigger=run_if_missing(f"{SEQUENCE}/people.h5", f"{SEQUENCE}/people.png"),
    output:
        people=f"{SEQUENCE}/people.h5",
        picture=f"{SEQUENCE}/people.png",
    log:
        f"{LOGS}/find_people.log",
    priority: INPUT_PRIORITY
    conda:
        lambda w: "../../envs/detectors.yaml" if has_own_detector(w) else ENVIRONMENT
    threads: threads_of_video
    resources:
        gpu=lambda w: RESOURCES.gpus_if(has_own_detector(w)),
        mem_mb=lambda w, attempt: attempt * (USER_MODEL_MB if has_own_detector(w) else TRACKER_MB),
        runtime=per_attempt(30),
    message:
        announce("{sequence}: tracking the people")
    script:
        "../scripts/stages/find_people.py"
