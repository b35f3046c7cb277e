test('leaves-transports', python3,
  args: pytest + (sanitizer == 'none' ? [] : ['-k', 'not reference']) +
        files('test_link_listener.py', 'test_link_transports.py'),
  suite: 'integration')
