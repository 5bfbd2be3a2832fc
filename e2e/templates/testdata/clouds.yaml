# The OpenStack guide reads this file from the working directory.
clouds:
  openstack:
    auth:
      auth_url: https://keystone.example.com/v3
