# Each case also runs against nats-server, but only beside the release build.
test('tls', python3,
  args: pytest + (sanitizer == 'none' ? [] : ['-k', 'not reference']) +
        files('test_tls_chains.py', 'test_tls_files.py', 'test_tls_handshakes.py', 'test_tls_ocsp.py',
              'test_user_text.py'),
  suite: ['integration', 'heavy'])
test('tls_peers', python3,
  args: pytest + (sanitizer == 'none' ? [] : ['-k', 'not reference']) +
        files('test_ocsp_peer.py', 'test_route_certificates.py'),
  suite: 'integration')
# A sanitizer needs descriptors and address space of its own.
test('tls_waves', python3,
  args: pytest + (sanitizer == 'none' ? [] : ['-k', 'not reference and not _limit_']) +
        files('test_handshake_waves.py', 'test_http_client.py', 'test_ocsp_overload.py', 'test_tls_close.py'),
  suite: 'integration')
