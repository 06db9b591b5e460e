"""An application: one pose from several cameras (docs/views.md)."""
