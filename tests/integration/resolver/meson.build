# Account JWTs and the resolvers.
