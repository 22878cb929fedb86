require "sidekiq"

token = ENV.fetch("TOKEN")
nodes = ENV.fetch("NODES").split(",").map { |node| node.split(":") }
redis = {
  url: "rediss://drystone/2", password: token, ssl: true, ssl_params: {ca_file: "ca.pem"},
  sentinels: nodes.map { |host, port| {host: host, port: port.to_i} },
  sentinel_password: token, network_timeout: 30
}
Sidekiq.configure_client { |config| config.redis = redis }
Sidekiq.configure_server { |config| config.redis = redis }

REDIS_OPTIONS = redis # for a program that needs another database
