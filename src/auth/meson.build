# What runs for a login. Compiled in management_lib; src/meson.build says why.
auth_login_sources = files(
  'bcrypt.cpp',
  'callout_messages.cpp',
  'callout_rules.cpp',
  'certificate_users.cpp',
  'claim_fields.cpp',
  'connect_limits.cpp',
  'directory.cpp',
  'distinguished_name.cpp',
  'jwt.cpp',
  'jwt_users.cpp',
  'nkey.cpp',
  'password_queue.cpp',
  'permission_template.cpp',
  'template_shapes.cpp',
  'user_claims.cpp',
  'user_fields.cpp',
  'xkey.cpp')

auth_lib = static_library('auth', 'permissions.cpp', 'reply_permits.cpp',
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep, handover_dep, json_dep, subject_dep])
