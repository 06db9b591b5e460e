"""The guided method: refining the pose, placing it in the world, and adapting the flow."""
