# The golden transcripts against real processes.
# Numbers of shards by backend, for clients and for routes. The optimized build tries all combinations; the
# sanitizers divide them, and a race needs more than one shard.
variations = {
  'none': {'io_uring': ['1,2,4', '1,2'], 'epoll': ['1,2,4', '1,2']},
  'thread': {'io_uring': ['4', '2'], 'epoll': ['2', '2']},
}.get(sanitizer, {'io_uring': ['2', '1'], 'epoll': ['1', '2']})

foreach backend, shards : variations
  common = ['--server', martlet_server, '--backends', backend]
  test('transcripts_' + backend, python3,
    args: [files('check_transcripts.py'), common, '--shards', shards[0]],
    suite: 'transcripts', timeout: 600)

  # What servers say to each other.
  test('transcripts_routes_' + backend, python3,
    args: [files('replay_routes.py'), common, '--shards', shards[1], '--verbose'],
    suite: 'transcripts', timeout: 600)

  # TLS, WebSocket and the PROXY protocol.
  test('transcripts_security_' + backend, python3,
    args: [files('replay_security.py'), common],
    suite: 'transcripts', priority: 1, timeout: 900)

  # Streams; with a sanitizer once.
  if sanitizer == 'none' or backend == 'io_uring'
    test('transcripts_jetstream_' + backend, python3,
      args: [files('check_transcripts.py'), common, '--folder', 'jetstream',
             '--shards', backend == 'io_uring' ? '4' : '1'],
      suite: 'transcripts', timeout: 900)
  endif
endforeach
