leaf_remotes_sources = files(
  'accepted_links.cpp',
  'credentials.cpp',
  'remote_urls.cpp',
  'remotes.cpp')
