# Leaf nodes.
subdir('clusters')
subdir('handshake')
subdir('remotes')
subdir('routing')
subdir('streams')
subdir('monitoring')
subdir('transports')

test('leaf-shared-operator', python3, args: pytest + files('test_shared_operator.py'), suite: 'integration')
