"""One pose from several cameras: their offsets in time, their calibration, and the fusion."""
