# User JWTs and auth callout.
test('login', python3,
  args: pytest + files('test_callout.py', 'test_cookies.py', 'test_jwt_changes.py', 'test_jwt_login.py', 'test_kept_rights.py'),
  suite: 'integration')

test('password-queue', python3, args: pytest + files('test_password_queue.py'), suite: 'integration')

test('revocation', python3, args: pytest + files('test_revocation.py'), suite: 'integration')

foreach part : ['1/2', '2/2']
  test('guarded-ports-' + part.split('/')[0], python3,
    args: pytest + ['--part', part, '-m', 'not reference', files('test_guarded_ports.py')], suite: 'integration')
endforeach
test('guarded-ports-reference', python3, args: pytest + ['-m', 'reference', files('test_guarded_ports.py')],
  suite: 'interop')

# The sanitizers take a sample of these matrices.
foreach name : ['identities', 'secret_rotation']
  foreach part : sanitizer == 'none' ? ['1/3', '2/3', '3/3'] : ['1/7']
    test('@0@-@1@'.format(name, part.split('/')[0]), python3,
      args: pytest + ['--part', part, files('test_' + name + '.py')], suite: 'integration')
  endforeach
endforeach

test('kept-secrets', python3, args: pytest + files('test_kept_secrets.py'), suite: 'integration')
