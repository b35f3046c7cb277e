# Gateways. Cases with the mark `reference` mix Martlet with nats-server.
gateway_programs = {
}
foreach name, file : gateway_programs
  foreach backend : cluster_backends
    test('gateways-' + name + '-' + backend, python3,
      args: pytest + ['--backends', backend, '-m', 'not reference and not timing', files(file)], suite: 'integration')
  endforeach
endforeach
