# flowpose's own tracker. It gives the initial estimate if no other tool does.
from flowpose.settings import DETECTOR, LANDMARKS


rule find_people:
    """Track all people with MediaPipe Pose and optical flow, for estimators without files."""
    input:
        code=code("find_people"),
        settings=settings("sequences/{sequence}/people"),
        video=video,
        detector=DETECTOR,
        landmarks=lambda w: given(dataset[w.sequence].settings.landmarks or LANDMARKS),
    output:
        people=f"{SEQUENCE}/people.h5",
        picture=f"{SEQUENCE}/people.png",
    log:
        f"{LOGS}/find_people.log",
    priority: INPUT_PRIORITY
    conda:
        environment_of_detector
    threads: threads_of_video
    resources:
        gpu=lambda w: int(has_own_detector(w) and has_gpu(CONFIG.device, uses_conda=USES_CONDA)),
        mem_mb=lambda w, attempt: attempt * (USER_MODEL_MB if has_own_detector(w) else SMALL_JOB_MB),
        runtime=minutes(30),
    script:
        "../scripts/people/find_people.py"
