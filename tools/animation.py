"""Draw the README's animation, docs/images/animation.gif: `make animation`.

The animation shows three outputs of the command `flowpose` for a runner: the overlay, the character
of the GLB file, and the flow. The outputs are cropped, and the flow gets stronger colours than on
the web page.
"""

import sys
import tempfile
from pathlib import Path

import av
import cv2
import numpy as np
from jaxtyping import Float, Int
from matplotlib.font_manager import findfont
from PIL import Image, ImageDraw, ImageFont

import flowpose
from flowpose.arrays import Frame, Vectors
from flowpose.geometry.vectors import normalize
from flowpose.viz.palette import estimate_max_magnitude, flow_to_rgb
from tools import ROOT
from tools.treadmill import fetch_treadmill

sys.path.append(str(ROOT / "tests/helpers"))
from glb_reader import Glb

# The clip is processed until this time. Two strides of it are played at half the speed.
END_S, FRAMES, FRAME_DURATION_MS = 4, range(60, 103), 70
# The runner's part of the video, as fractions of its height and width, and the size of a panel.
ROWS, COLUMNS, PANEL_SIZE = (0.43, 1), (0.02, 0.88), (290, 342)
TITLES, TITLE_PX = ("joint angles", "character (GLB)", "optical flow"), 30
# The character is seen from this direction in the world, in which the runner faces +x.
TOWARD_VIEWER, TOWARD_LIGHT = normalize(np.array([[0.55, 0.22, -1], [0.7, 1, -0.7]]))
PX_PER_M, FLOOR_ROW, SUPERSAMPLING = 175, 305, 4


def crop(image: Frame) -> Frame:
    """Cut the runner out of an image of the whole video, at the size of a panel."""
    height, width = image.shape[:2]
    rows, columns = (
        slice(round(start * side), round(stop * side))
        for (start, stop), side in ((ROWS, height), (COLUMNS, width))
    )
    return cv2.resize(image[rows, columns], PANEL_SIZE, interpolation=cv2.INTER_AREA)


def project(points: Float[np.ndarray, "*n 3"]) -> Int[np.ndarray, "*n 2"]:
    """Project points in metres, with y up, into the supersampled panel of the character."""
    right = normalize(np.cross([0, 1, 0], TOWARD_VIEWER))
    axes = np.array([right, np.cross(right, TOWARD_VIEWER)])
    pixels = PX_PER_M * points @ axes.T + [PANEL_SIZE[0] / 2, FLOOR_ROW]
    return np.rint(SUPERSAMPLING * pixels).astype(np.int32)


def draw_character(vertices: Vectors, faces: Int[np.ndarray, "F 3"]) -> Frame:
    """Draw a mesh with its shadow on a floor, from the farthest triangle to the nearest.

    Args:
        vertices: The positions in metres with y up, around the origin, shape (V, 3).
        faces: The vertices of each triangle, counterclockwise from the outside, shape (F, 3).

    Returns:
        The RGB panel.
    """
    image = np.full((*np.multiply(SUPERSAMPLING, PANEL_SIZE[::-1]), 3), 245, np.uint8)
    for offset in np.linspace(-2, 2, 11):
        lines = np.array([[[offset, 0, -2], [offset, 0, 2]], [[-2, 0, offset], [2, 0, offset]]])
        cv2.polylines(image, list(project(lines)), False, (215, 215, 215), SUPERSAMPLING)
    triangles = vertices[faces]
    for shadow in project(triangles * [1, 0, 1]):
        cv2.fillConvexPoly(image, shadow, (195, 195, 195))
    normals = normalize(np.cross(*np.diff(triangles, axis=1).swapaxes(0, 1)))
    greys = 130 + 85 * normals @ TOWARD_LIGHT
    for face in np.argsort(triangles.mean(1) @ TOWARD_VIEWER):
        cv2.fillConvexPoly(image, project(triangles[face]), [greys[face]] * 3)
    return cv2.resize(image, PANEL_SIZE, interpolation=cv2.INTER_AREA)


def join(panels: list[Frame]) -> Image.Image:
    """Put the three panels side by side, under their titles."""
    image = Image.fromarray(
        np.pad(np.hstack(panels), ((TITLE_PX, 0), (0, 0), (0, 0)), constant_values=255)
    )
    font = ImageFont.truetype(findfont("DejaVu Sans"), 16)
    for n, title in enumerate(TITLES):
        place = (n + 0.5) * PANEL_SIZE[0], TITLE_PX / 2
        ImageDraw.Draw(image).text(place, title, "black", font, anchor="mm")
    return image


def main() -> None:
    """Process the runner's video as the command does, and write the animation."""
    video = fetch_treadmill()
    settings = {"frames": {"end": END_S}, "exports": ["overlay", "glb"], "page": False}
    with tempfile.TemporaryDirectory() as folder:
        people = flowpose.steps.extract_video(video, folder, settings)
        glb = Glb(Path(folder, "shot_1.glb"))
        with av.open(Path(folder, "overlay.mp4")) as file:
            overlay = [crop(frame.to_ndarray(format="rgb24")) for frame in file.decode(video=0)]
    flows = np.asarray(flowpose.video_flow(video, frames={"end": END_S}, people=people))[FRAMES]
    # A quarter of the usual scale gives the slow trunk a strong colour, too.
    flows = flows / (estimate_max_magnitude(flows) / 4)
    flows /= np.linalg.norm(flows, axis=-1, keepdims=True).clip(1)

    faces = glb.read(glb.json["meshes"][0]["primitives"][0]["indices"]).reshape(-1, 3)
    bodies = np.array([glb.vertices(people[1].time[t]) for t in FRAMES])
    bodies -= bodies.mean((0, 1)) * [1, 0, 1]
    images = [
        join([overlay[t], draw_character(body, faces), crop(flow_to_rgb(flow))])
        for t, body, flow in zip(FRAMES, bodies, flows, strict=True)
    ]
    # This palette keeps the file under 3 MB.
    images = [image.quantize(method=Image.Quantize.FASTOCTREE) for image in images]
    path = ROOT / "docs/images/animation.gif"
    images[0].save(path, append_images=images[1:], duration=FRAME_DURATION_MS, loop=0)


if __name__ == "__main__":
    main()
