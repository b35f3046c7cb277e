# Account JWTs and their stores.
