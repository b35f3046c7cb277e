# User JWTs and auth callout.
