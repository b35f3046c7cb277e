# Upgrades in place.
subdir('clients')
subdir('load')
subdir('logins')
subdir('memory')
subdir('mesh')
subdir('process')
subdir('routes')
subdir('streams')
