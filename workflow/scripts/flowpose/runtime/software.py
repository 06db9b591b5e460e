"""The versions of the packages that compute the results."""

import platform
import sys
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, version

_MODULES = ("torch", "torchvision", "numpy", "scipy", "cv2", "av", "h5py", "PIL")
_PACKAGE_OF = {"cv2": "opencv-python-headless", "PIL": "pillow"}


def loaded_software() -> dict[str, str]:
    """Versions of Python and of the packages that this process has imported."""
    found = {"python": platform.python_version()}
    for module in _MODULES:
        package = _PACKAGE_OF.get(module, module)
        if module in sys.modules:
            with suppress(PackageNotFoundError):
                found[package] = version(package)
    return found
