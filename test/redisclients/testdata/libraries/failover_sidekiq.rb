# A producer or a worker of Sidekiq, as jobProgram in failover_libraries_test.go describes it.
exec("/usr/bin/sidekiq", "-r", File.expand_path(__FILE__), "-c", "8") if ARGV == ["worker"]
require_relative "connection"

$stdout.sync = true
Sidekiq.logger.level = :warn
Redis.silence_deprecations = true

if ENV["FETCHER"]
  require ENV["FETCHER"]
  Sidekiq.redis = REDIS_OPTIONS.merge(url: "rediss://drystone/0")
  Sidekiq.configure_server { |config| LeaseFetch.install(config) }
end

class Job
  include Sidekiq::Worker

  def perform(job)
    sleep 0.1 + 1.4 * rand**3 unless ENV["SHORT_JOBS"]
    print "ran #{job}\n"
  end
end

unless Sidekiq.server?
  $stdin.each_line do |job|
    Job.perform_async(job.to_i)
    print "acknowledged #{job}"
  rescue => error
    warn "#{Time.now} enqueue: #{error.inspect}"
    print "failed #{job}"
  end
end
