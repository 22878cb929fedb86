# frozen_string_literal: true

# This file is not beside the fetcher, because Bundler looks for a gemspec only one directory deep
# in a git repository. Any deeper, each Gemfile would need the option glob.
Gem::Specification.new do |spec|
  spec.name = "drystone-sidekiq"
  spec.version = "0.16.0"
  spec.summary = "A Sidekiq fetcher that takes jobs under drystone's leases"
  spec.authors = ["The drystone authors"]
  spec.license = "Apache-2.0"
  spec.metadata["rubygems_mfa_required"] = "true"

  # `make dist` builds the gem in a directory that also has the repository's LICENSE.
  spec.files = Dir["LICENSE", "sidekiq/README.md", "sidekiq/**/*.rb", base: __dir__]
  spec.require_paths = ["sidekiq"]

  spec.required_ruby_version = ">= 3.1"
  spec.add_dependency "sidekiq", ">= 6.4.1", "< 9"
end
