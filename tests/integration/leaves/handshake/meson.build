test('leaves_handshake', python3,
  args: pytest + files('test_gateway_replies.py',
    'test_link_dialling.py', 'test_link_faults.py', 'test_link_logins.py', 'test_link_notices.py'),
  suite: 'integration')
