# frozen_string_literal: true

# Bundler.require loads this file for the gem drystone-sidekiq. It defines LeaseFetch, and leaves
# Sidekiq's fetcher and scheduler unchanged until the application calls LeaseFetch.install.
require_relative "../lease_fetch"
