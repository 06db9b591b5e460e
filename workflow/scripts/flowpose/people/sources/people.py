"""The reader of `people.h5`, the tracks that flowpose itself estimates for a video."""

from flowpose.arrays import File, Person
from flowpose.io.storage.people_file import read_people
from flowpose.types.people import Tracks


def read_tracks(file: File, person: Person | None = None) -> Tracks:
    """Read the `people.h5` of an earlier run.

    Args:
        person: The person to use. None is the one that the sequence's key `person` selects.

    Returns:
        Everybody in the video.

    Raises:
        InputError: The file is missing or damaged.
    """
    return Tracks(read_people(file), str(file), person)
