"""Time `flowpose my.mp4` on five seconds of a phone video: `make bench` or `make results-page`.

The video is downloaded. The working tree runs alternately with a fixed baseline: the last commit
that computed the full guided flow of every frame for the video's web page. The median times are
printed and written to results/bench_page.csv. With `--write`, which `make results-page` passes,
they also go into a sentence of docs/how-to/own-video.md.
"""

import argparse
import sys

from benchmarks.bench_baseline import compare_on_video, unpack_both
from benchmarks.measure import write_rows
from flowpose.errors import FlowposeError
from flowpose.io.storage.download import fetch
from tools import ROOT
from tools.pages import write_results

BASELINE, SECONDS = "a3a24ca7", 5
# A man runs on a treadmill; 720 x 1280 px at 30 Hz. Its repository has the MIT licence.
URL = (
    "https://raw.githubusercontent.com/zzzhushi/running-gait-analysis/"
    "4823029633fb26126a2ecebb12c0ce067ac24ddb/tests/data/male_side.mp4"
)
SHA256 = "84f2de8ccfc8ddaad7be42ad6c46c68226d3f6b0a13a986d57528e451afc0ce2"


def main() -> None:
    """Download the video, time the command in both versions, and write the results."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", action="store_true", help="put the time into the docs")
    arguments = parser.parse_args()
    try:
        (video,) = fetch(ROOT / "resources/downloads/treadmill", url=URL, sha256=SHA256)
    except FlowposeError as error:
        print(f"The time of the command is left out: {error}", file=sys.stderr)
        # The other rows of `make bench` do not need this video.
        sys.exit(int(arguments.write))
    with unpack_both(BASELINE) as folders:
        rows = list(compare_on_video(folders, video, f"--end {SECONDS}"))
    write_rows(rows, "bench_page.csv")
    if arguments.write:
        value = {row["name"]: f"{row['value']:.0f}" for row in rows}
        sentence = (
            f"A clip of {SECONDS} s at 720p takes {value['whole run']} s on two cores, "
            f"or {value['CPU time of all processes']} s of processor time. "
            f"The poses are ready after {value['until pose.csv']} s."
        )
        write_results("make results-page", "time", sentence)


if __name__ == "__main__":
    main()
