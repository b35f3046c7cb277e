# Leaf nodes.
subdir('clusters')
subdir('handshake')
subdir('remotes')
subdir('routing')
subdir('streams')
subdir('monitoring')
subdir('transports')
