# The golden transcripts against real processes; README.md says which build replays what.
# By backend: the numbers of shards for clients, those for routes, and which half of the transcripts of routes, of
# security, of leaf nodes and of gateways it takes. A race needs more than one shard.
variations = {
  'none': {'io_uring': ['1,2,4', '2', 'both'], 'epoll': ['1,2,4', '1', 'both']},
  'thread': {'io_uring': ['4', '2', 'odd'], 'epoll': ['2', '2', 'even']},
}.get(sanitizer, {'io_uring': ['2', '1', 'even'], 'epoll': ['1', '2', 'odd']})

replay_clients = [files('check_transcripts.py'), '--server', martlet_server]
replay_streams = [replay_clients, '--folder', 'jetstream']
replay_routes = [files('replay_routes.py'), '--server', martlet_server, '--verbose']
replay_security = [files('replay_security.py'), '--server', martlet_server]
replay_leaves = [files('replay_leaves.py'), '--server', martlet_server, '--jobs', '8']
replay_gateways = [files('replay_gateways.py'), '--server', martlet_server, '--jobs', '8']
without_time = ['--timed', sanitizer == 'none' ? 'no' : 'unjudged']
only_time = ['--timed', 'only', '--jobs', '8']

foreach backend, variation : variations
  test('transcripts_' + backend, python3,
    args: [replay_clients, without_time, '--backends', backend, '--shards', variation[0]],
    suite: ['transcripts', 'always'])

  # What servers say to each other.
  test('transcripts_routes_' + backend, python3,
    args: [replay_routes, '--backends', backend, '--shards', variation[1], '--half', variation[2]],
    suite: 'transcripts')

  # TLS, WebSocket and the PROXY protocol.
  test('transcripts_security_' + backend, python3,
    args: [replay_security, without_time, '--backends', backend, '--half', variation[2]],
    suite: 'transcripts')

  # Leaf nodes and hubs.
  test('transcripts_leaves_' + backend, python3,
    args: [replay_leaves, without_time, '--backends', backend, '--half', variation[2]],
    suite: 'transcripts')

  # Gateways.
  test('transcripts_gateways_' + backend, python3,
    args: [replay_gateways, without_time, '--backends', backend, '--half', variation[2]],
    suite: 'transcripts')

  # Streams; with a sanitizer on one backend.
  streams_here = [replay_streams, '--backends', backend, '--shards', backend == 'io_uring' ? '4' : '1']
  if sanitizer == 'none' or backend == 'io_uring'
    test('transcripts_jetstream_' + backend, python3,
      args: [streams_here, without_time], suite: 'transcripts')
  endif
  if backend == 'io_uring' and sanitizer in ['none', 'thread']
    test('transcripts_jetstream_shards', python3,
      args: [streams_here, without_time, '--stream-shards', '4'], suite: 'transcripts')
  endif
  if sanitizer == 'none'
    test('timing-transcripts-jetstream-' + backend, python3,
      args: [streams_here, only_time], suite: 'timing')
  endif
endforeach

if sanitizer == 'none'
  test('transcripts_verdicts', python3, args: files('verdicts_test.py'), suite: 'unit')
  streams_routed = [replay_streams, '--routed', '--backends', '', '--shards', '2']
  test('transcripts_jetstream_routed', python3,
    args: [streams_routed, without_time, '--jobs', '8'], suite: 'transcripts')
  test('timing-transcripts-jetstream-routed', python3, args: [streams_routed, only_time], suite: 'timing')
  test('timing-transcripts', python3, args: [replay_clients, only_time], suite: 'timing')
  test('timing-transcripts-security', python3, args: [replay_security, only_time], suite: 'timing')
  test('timing-transcripts-leaves', python3, args: [replay_leaves, only_time], suite: 'timing')
  test('timing-transcripts-gateways', python3, args: [replay_gateways, only_time], suite: 'timing')

  # Every combination, and a new server for each transcript.
  foreach name, words : {
    'clients': [replay_clients, '--full'],
    'jetstream': [replay_streams, '--full'],
    'jetstream-routed': [replay_streams, '--routed'],
    'routes': replay_routes,
  }
    test('long-transcripts-' + name, python3, args: words, suite: 'long', timeout: 1800)
  endforeach
endif
