# Sidekiq loads this file, runs a job and a scheduled one, which needs a script, and stops.
require_relative "connection"

class Mail
  include Sidekiq::Worker

  def perform(recipients)
    return Mail.perform_in(0.1, recipients + ["ben"]) if recipients.one?
    puts "sent to #{recipients.join(" and ")}"
    Process.kill("TERM", Process.pid)
  end
end

Sidekiq.configure_server do |config|
  config.options[:poll_interval_average] = 0.2
  config.error_handlers << proc { |error| warn error.full_message; exit!(1) }
  config.on(:startup) { Mail.perform_async(["anna"]) }
end
