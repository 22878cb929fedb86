# Times Sidekiq's push_bulk. The arguments are the address and the number of jobs.
require "benchmark"
require "sidekiq"
require "sidekiq/api"

Sidekiq.configure_client { |config| config.redis = {url: "redis://#{ARGV[0]}"} }
args = Array.new(Integer(ARGV[1])) { |i| [i, "x" * 100] }
puts "seconds: #{Benchmark.realtime { Sidekiq::Client.push_bulk("class" => "Mail", "args" => args) }}"
abort "jobs are missing" unless Sidekiq::Queue.new.size == args.size
