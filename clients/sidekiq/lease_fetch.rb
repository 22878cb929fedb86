# frozen_string_literal: true

require "digest/sha1"
require "json"
require "net/http"
require "openssl"
require "securerandom"
require "sidekiq"
require "sidekiq/api"
require "sidekiq/fetch"
require "sidekiq/job_retry"
require "socket"

# A Sidekiq fetcher that takes jobs under drystone's leases, so that a job survives the crash of its
# worker or of a node. Add the gem drystone-sidekiq to the Gemfile, or load a copy of this file with
# require_relative. Then add this line to Sidekiq's initializer:
#
#   Sidekiq.configure_server { |config| LeaseFetch.install(config) }
#
# Sidekiq must use database 0 of the same cluster. The fetcher reads these environment variables:
#
#   DRYSTONE_ENDPOINTS  the HTTP ports as host:port or URLs, with commas; by default the dev cluster
#   DRYSTONE_TOKEN      a token with the role write, if the cluster requires tokens
#   DRYSTONE_CA         a PEM file with the cluster's CA; with it, host:port uses HTTPS
#
# If an endpoint has a bad certificate, or a proxy that returns 404 or 502, the fetcher logs a
# warning and tries the next endpoint. Sidekiq does not start if no other endpoint works.
#
# Lost replies. Each thread reserves under an idempotency key, so its retry gets the same job, and
# it renews a late lease before the job begins. A lost reply therefore costs no delivery, if a retry
# succeeds within the lease. If a node or proxy withholds the reply without closing the connection,
# that needs a lease of at least 9 s. The deduplication table keeps one reply for each thread. While
# that table is full, the fetcher reserves without a key, and the job of a lost reply returns when
# its lease expires.
#
# Polls. An idle thread waits for a third of the lease, between 1 and 10 s, and then writes one log
# entry. If its node hangs, the thread moves to the next node 4 s after the wait should have ended.
# A new job ends the wait at once, and so does a stop or the quiet signal. A job that was reserved
# at the stop returns to its queue, and the delivery does not count. In an outage, the fetcher tries
# for about 3 s to find such a job.
#
# With any fetcher, Sidekiq 7 and 8 exit with an error if they are stopped during an outage in their
# first 15 s. Their running jobs return when the leases expire.
#
# Due jobs. The classes Scheduler and Transfers keep a scheduled job, a retry or a dead job in its
# sorted set until it is stored elsewhere.
#
# Forks. A forked child inherits Sidekiq's signal handlers, so SIGTERM to the child stops the worker
# instead. Begin the child with trap("TERM", "SYSTEM_DEFAULT"), or use spawn.
#
# If your own module patches BasicFetch#retrieve_work only to trace it, prepend that module to
# LeaseFetch too, so that Sidekiq starts.
class LeaseFetch < Sidekiq::BasicFetch
  POLL_SECONDS = 1 # the wait of a reserve that a stop cannot interrupt
  MAX_POLL_SECONDS = 10 # the longest wait of a reserve with a key, which ends in a log entry
  TIMEOUT_SECONDS = 3 # A node has this long to commit a request.
  RETRY_SECONDS = (0.1..0.5) # the backoff after a failed request
  REQUEUE_SECONDS = 4 # An outage delays the return of unfinished jobs, and so a stop, this long.
  RESOLVE_SECONDS = 3 # A quiet process begins retries of a reserve for this long.
  # After an expired lease, a job waits for a random, growing time. That separates a job that kills
  # its worker from the jobs that ran beside it.
  JOB_BACKOFF = { backoff_ms: 1000, max_backoff_ms: 600_000 }.freeze
  UNUSED_LEASE = 2**52
  DEV_CLUSTER = "127.0.0.1:12380,127.0.0.1:22380,127.0.0.1:32380"

  # The job's lease has ended, so another worker may be running the job.
  class LeaseLostError < StandardError; end
  # A request has failed, and a retry would fail too.
  class PermanentError < StandardError; end
  # A request has failed, and may succeed later or at another node.
  class TransientError < StandardError; end
  # An endpoint has a bad certificate, or does not lead to drystone's HTTP API.
  class EndpointError < PermanentError; end
  # A request has failed for now, and was certainly not applied.
  class NotAppliedError < TransientError; end
  # The deduplication table has no space for the reply to a request with an idempotency key.
  class TableFullError < NotAppliedError; end
  # Sidekiq has become quiet during a request, whose outcome is therefore unknown.
  class QuietError < StandardError; end

  class << self
    attr_reader :cluster, :lease_ms, :max_deliveries, :quiet

    # Makes this class Sidekiq's fetcher. With a wrong configuration, Sidekiq does not start.
    #
    # @param lease_seconds [Numeric] the job of a crashed worker is retried after this time
    # @param max_deliveries [Integer] a job becomes a dead letter after this many expired leases
    def install(config, lease_seconds: 30, max_deliveries: 10)
      unless lease_seconds >= 1 && max_deliveries >= 1
        raise ArgumentError, "lease_seconds and max_deliveries must be at least 1"
      end

      @lease_ms = (lease_seconds * 1000).round
      @max_deliveries = Integer(max_deliveries)
      @cluster = Cluster.from_env
      @quiet = Quiet.new
      config.on(:startup) { start(config) } # Only then are the connection and the queues final.
    end

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)
    def lease_seconds = lease_ms / 1000.0

    private

    def start(config)
      RedisURL.check_server
      RedisURL.check_database
      Sidekiq::VERSION.to_i >= 7 ? use_in_capsules(config) : use_in_options(config.options)
      Conflicts.check_at_launch(config)
      protect_sets(config)
      config.on(:quiet) { quiet.start } # A stop begins with this event too.
    end

    def use_in_capsules(config)
      check_access(config.capsules.values.flat_map(&:queues))
      Conflicts.check_previous(config[:fetch_class])
      config[:fetch_class] = self
    end

    def use_in_options(options)
      check_access(options[:queues])
      Conflicts.check_previous(options[:fetch])
      options[:fetch] = new(options)
    end

    # Extends a lease that does not exist. That tests TLS and the token, and changes nothing.
    def check_access(queues)
      failures = 0
      queues.uniq.each do |queue|
        cluster.post_to_stack("queue:#{queue}", "extend", lease: UNUSED_LEASE, lease_ms:)
      rescue LeaseLostError
        next
      rescue TransientError
        failures += 1
        retry if failures < cluster.size
        break cluster.check_endpoints # An outage must not prevent the start, but a mistake does.
      end
    end
  end

  def initialize(...)
    super
    @mutex = Mutex.new
    @running = {} # the latest job of each of Sidekiq's threads
    @poller = Poller.new(self)
    Thread.new { loop { renew_leases } }.name = "lease renewal"
  end

  # Waits for a job, until the poll ends or Sidekiq becomes quiet.
  #
  # @return [Work, nil]
  def retrieve_work
    work = @poller.poll(queues_cmd.grep(String)) # BasicFetch orders them strictly or by weight.
    @mutex.synchronize { @running[Thread.current] = work } if work
  rescue TransientError, LeaseLostError
    nil
  end

  # Returns the jobs that still run at Sidekiq's shutdown timeout to their queues. It also waits for
  # the threads that are resolving a reserve, because Sidekiq kills them next.
  #
  # @param works [Array<Work>]
  def bulk_requeue(works, _options = nil)
    deadline = LeaseFetch.now + REQUEUE_SECONDS
    threads = works.to_h { |work| [work, Thread.new { work.requeue }] }
    threads.each do |work, thread|
      next if thread.join([deadline - LeaseFetch.now, 0].max)

      thread.kill
      Sidekiq.logger.warn("no node confirmed the nack of #{work}; its job returns when it expires")
    end
    @poller.await_idle(deadline)
  end

  private

  # A thread ends without an ack if Sidekiq cannot store a job's retry. That lease must expire.
  def renew_leases
    sleep(0.1)
    works = @mutex.synchronize { @running.keep_if { |thread, _| thread.alive? }.values }
    works.each(&:renew_if_due)
  end

  # Reserves jobs for Sidekiq's threads, each in a slot of its own.
  class Poller
    def initialize(fetcher)
      @fetcher = fetcher
      @mutex = Mutex.new
      @busy = {} # the slot of each thread that is polling
      @idle = [] # Slots are pooled, since Sidekiq replaces a thread whose job fails.
    end

    # @return [Work, nil]
    def poll(stacks)
      return if LeaseFetch.quiet.started?
      return with_slot { |slot| reserve(slot, stacks) } if stacks.any?

      sleep(POLL_SECONDS)
      nil
    end

    def await_idle(deadline)
      sleep(0.01) until @mutex.synchronize { @busy.empty? } || LeaseFetch.now > deadline
    end

    private

    def with_slot
      yield @mutex.synchronize { @busy[Thread.current] = @idle.pop || Slot.new }
    ensure
      @mutex.synchronize { @idle.push(*@busy.delete(Thread.current)) }
    end

    def reserve(slot, stacks)
      sent_at = LeaseFetch.now # Any attempt may have begun the lease, so it counts from the first.
      item = slot.reserve(stacks, poll_seconds)
      return unless item

      work = Work.new(item, sent_at)
      work.prepare(slot)
      return work unless LeaseFetch.quiet.started?

      work.requeue
      nil
    end

    # A node that hangs is noticed only after the wait, and the retry must come within the lease.
    # With a lease of 30 s, the wait is 10 s, and the retry comes after 14 s. A gem that patches
    # queues_cmd can pause a queue at any time, so its waits stay short.
    def poll_seconds
      file, = @fetcher.method(:queues_cmd).source_location
      return POLL_SECONDS if file != Sidekiq.const_source_location(:BasicFetch).first

      (LeaseFetch.lease_seconds / 3).clamp(POLL_SECONDS, MAX_POLL_SECONDS)
    end
  end

  # Ends the waits of idle threads when Sidekiq becomes quiet.
  class Quiet
    def initialize
      @mutex = Mutex.new
      @waiting = []
      @started_at = nil
    end

    def started? = !@started_at.nil?
    def overdue? = started? && LeaseFetch.now > @started_at + RESOLVE_SECONDS

    def start
      @mutex.synchronize do
        @started_at ||= LeaseFetch.now
        @waiting.slice!(0..).each { _1.raise(QuietError) }
      end
    end

    # Runs a block that the quiet signal ends with QuietError. The error arrives only where the
    # block permits it, which is in Node#exchange, or else when the block ends.
    def interruptible
      Thread.handle_interrupt(QuietError => :never) do
        @mutex.synchronize { started? ? raise(QuietError) : @waiting.push(Thread.current) }
        yield
      ensure
        @mutex.synchronize { @waiting.delete(Thread.current) }
      end
    end
  end

  # One row of the cluster's deduplication table, which one thread uses at a time. A retry under the
  # same key gets the job of a lost reply, and the next write replaces that reply.
  class Slot
    def initialize
      take_new_row
      @keyless_until = 0
    end

    # Reserves a job, and retries while an attempt may hold a lease.
    #
    # @return [Hash, nil] the item of the reply
    def reserve(stacks, wait)
      request = { stacks:, lease_ms: LeaseFetch.lease_ms,
                  max_deliveries: LeaseFetch.max_deliveries, **JOB_BACKOFF }
      with_key do |key|
        next poll(request, key, wait) if key
        return nil if LeaseFetch.quiet.started?

        post(request, nil, POLL_SECONDS)
      end.fetch("items").first
    end

    # Yields the key of the next write. A queue must drain even if the table is full, so the writes
    # then have no key for a while.
    def with_key
      return yield nil if LeaseFetch.now < @keyless_until

      @number += 1
      yield "slot:#{@name}:#{@number}"
    rescue TableFullError # No attempt was applied, or its reply would have been returned.
      @keyless_until = LeaseFetch.now + MAX_POLL_SECONDS
      yield nil
    rescue PermanentError => e
      take_new_row unless e.is_a?(EndpointError) # A copy of this process may have used the row.
      raise
    end

    private

    def take_new_row
      @name = SecureRandom.hex(13) # With a length other than 26, the cluster would keep each reply.
      @number = 0
    end

    def poll(request, key, wait)
      refusal = nil # QuietError replaces it, if the signal comes during the backoff.
      LeaseFetch.quiet.interruptible do
        post(request, key, wait)
      rescue NotAppliedError, EndpointError => e
        raise refusal = e
      end
    rescue TransientError, QuietError
      raise refusal if refusal

      resolve(request, key, LeaseFetch.now + LeaseFetch.lease_seconds)
    end

    # A retry without a wait also ends the wait of the first attempt, at whichever node that is.
    def resolve(request, key, deadline)
      # A quiet process leaves a node that hangs early enough to try another.
      options = LeaseFetch.quiet.started? ? { timeout: RESOLVE_SECONDS - 1 } : {}
      LeaseFetch.cluster.post("/v1/reserve", request, key:, **options)
    rescue TransientError, EndpointError => e
      raise if e.is_a?(TableFullError) || LeaseFetch.now > deadline

      retry unless LeaseFetch.quiet.overdue?

      Sidekiq.logger.warn("no node answered a reserve; any job of it returns when it expires")
      raise
    end

    # A healthy node replies within its wait and its timeout. A node that takes longer hangs.
    def post(request, key, wait)
      LeaseFetch.cluster.post("/v1/reserve", { **request, wait_ms: (wait * 1000).round },
                              key:, timeout: wait + TIMEOUT_SECONDS + 1)
    end
  end

  # Checks that Sidekiq enqueues its jobs where the fetcher reserves them.
  module RedisURL
    # Sidekiq has just sent INFO itself, so this check needs no further permission, and no leader.
    def self.check_server
      return if Sidekiq.redis { |redis| redis.call("INFO", "server") }.include?("drystone_version")

      raise PermanentError, "LeaseFetch takes jobs from drystone, but Sidekiq uses another Redis " \
                            "server. Point the Redis URL at drystone, or do not install LeaseFetch."
    end

    # The HTTP API reserves only from database 0, so the fetcher would wait for ever.
    def self.check_database
      database = Sidekiq.redis { |redis| redis.call("CLIENT", "INFO") }[/ db=(\d+)/, 1]
      return if database == "0"

      raise PermanentError, "LeaseFetch needs database 0, but Sidekiq uses database #{database}. " \
                            "Let its jobs finish, and then end the Redis URL with /0."
    end
  end

  # Sidekiq has one fetcher. If a gem or a setting supplies another, either jobs run without leases,
  # or that gem silently stops working. These checks raise PermanentError instead.
  module Conflicts
    class << self
      # Checks the fetcher, or its class, that LeaseFetch is about to replace.
      def check_previous(fetcher)
        type = class_of(fetcher)
        return if !fetcher || type == Sidekiq::BasicFetch || type <= LeaseFetch

        refuse("LeaseFetch would replace the fetcher #{type}")
      end

      # Gems such as sidekiq-limit_fetch set their fetcher after Sidekiq's last startup hook.
      def check_at_launch(config)
        require "sidekiq/launcher"
        Sidekiq::Launcher.prepend(Module.new do
          define_method(:run) do |*arguments, **options|
            Conflicts.check_final(config)
            super(*arguments, **options)
          end
        end)
      end

      def check_final(config)
        fetchers(config).grep_v(LeaseFetch).each do |other|
          refuse("The fetcher #{class_of(other)} replaces LeaseFetch, so jobs would have no leases")
        end
        check_patches(Sidekiq::BasicFetch.instance_method(:retrieve_work))
      end

      private

      def fetchers(config)
        return [config.options[:fetch]] if Sidekiq::VERSION.to_i < 7

        config.capsules.values.map(&:fetcher)
      end

      # Gems such as sidekiq-throttled patch BasicFetch#retrieve_work, which LeaseFetch never calls.
      # A module that is prepended to LeaseFetch too still runs, and so does a patch of queues_cmd.
      def check_patches(method)
        file, = method.source_location
        return if file == Sidekiq.const_source_location(:BasicFetch).first

        prepended = LeaseFetch.ancestors.take_while { _1 != LeaseFetch }
        return check_patches(method.super_method) if prepended.include?(method.owner)

        refuse("LeaseFetch would bypass #{method.owner}#retrieve_work in #{file}")
      end

      def class_of(fetcher) = fetcher.is_a?(Module) ? fetcher : fetcher.class

      def refuse(cause)
        raise PermanentError, "#{cause}. Remove that gem or setting, or do not install " \
                              "LeaseFetch. To throttle a queue, use `drystone limit queue:NAME`."
      end
    end
  end

  # A reserved job, with the methods of Sidekiq's unit of work.
  class Work
    MAX_STORED_BYTES = 256 << 10 # A larger job leaves the deduplication table before it runs.

    attr_reader :queue, :job

    # @param item [Hash] an item of the reply to a reserve
    # @param sent_at [Float] a time before the lease began
    def initialize(item, sent_at)
      @queue = item.fetch("stack")
      @lease = item.fetch("lease")
      @job = item.fetch("value")
      @job = @job.unpack1("m").force_encoding("UTF-8") if item["encoding"] == "base64"
      @mutex = Mutex.new
      @ending = false
      @ended = false
      schedule_renewal(sent_at)
    end

    # Renews the lease before the job begins, if the reply was late, or may have been. The renewal
    # is a write in the slot, so it also removes a large job from the deduplication table.
    #
    # @raise [LeaseLostError] if the job must not begin
    def prepare(slot)
      return if LeaseFetch.now < @renew_at && @job.bytesize <= MAX_STORED_BYTES

      renew_until_certain(slot, LeaseFetch.now + LeaseFetch.lease_seconds)
    end

    def queue_name = queue.delete_prefix("queue:")
    def acknowledge = end_lease("ack")
    def requeue = end_lease("nack", count: false)
    def to_s = "lease #{@lease} of #{queue.inspect}"
    alias inspect to_s

    # Each renewal has its own thread. A request waits several times for Ruby's global lock, and
    # beside 20 jobs that compute, each wait takes 2 s. Renewals in turn would outlast the leases.
    def renew_if_due
      return if @ended || @renewal&.alive? || LeaseFetch.now < @renew_at

      @renewal = Thread.new { renew }
    rescue ThreadError # The process has reached its limit of threads.
      renew
    end

    private

    def renew_until_certain(slot, deadline)
      loop { break if LeaseFetch.quiet.started? || renew_in_slot(slot) }
    rescue TransientError, EndpointError => e
      retry if e.is_a?(TransientError) || LeaseFetch.now < deadline
      raise
    end

    # Reports whether the lease is certain to be running when the reply has arrived.
    def renew_in_slot(slot)
      sent_at = LeaseFetch.now
      slot.with_key { |key| post("extend", key:, lease_ms: LeaseFetch.lease_ms) }
      schedule_renewal(sent_at)
      LeaseFetch.now < sent_at + LeaseFetch.lease_seconds
    end

    def renew
      schedule_renewal # The lease runs from the request, however late this thread reads the reply.
      post("extend", lease_ms: LeaseFetch.lease_ms)
    rescue TransientError, EndpointError
      @renew_at = LeaseFetch.now
    rescue LeaseLostError
      @ended = true
      Sidekiq.logger.warn("lost #{self}, so its job may run twice") unless @ending
    rescue StandardError => e
      Sidekiq.logger.error("cannot renew #{self}: #{e.message}")
    end

    # A lease of 30 s is renewed after 6 s, which leaves 24 s for a failover.
    def schedule_renewal(from = LeaseFetch.now)
      @renew_at = from + (LeaseFetch.lease_seconds / 5)
    end

    # Only the first call counts: a stop must not return a finished job whose ack is being retried.
    def end_lease(operation, **fields)
      @mutex.synchronize do
        return if @ending || @ended

        @ending = true
      end
      post_with_retries(operation, LeaseFetch.now + LeaseFetch.lease_seconds, **fields)
      @ended = true
    end

    # A lease ends only once, so the request needs no idempotency key. If a retry finds the lease
    # ended, an earlier attempt has probably ended it. A proxy may return 404 while it reloads, so
    # that error is retried too, until the deadline.
    def post_with_retries(operation, deadline, **fields)
      retried ||= false
      post(operation, **fields)
    rescue TransientError
      retried = true
      retry
    rescue LeaseLostError
      Sidekiq.logger.warn("lost #{self}, so its job may run twice") unless retried
    rescue PermanentError => e
      retry if e.is_a?(EndpointError) && LeaseFetch.now < deadline
      Sidekiq.logger.error("cannot #{operation} #{self}, so its job will run again: #{e.message}")
    end

    def post(operation, **fields)
      LeaseFetch.cluster.post_to_stack(queue, operation, lease: @lease, **fields)
    end
  end

  # Sends the requests of all threads to one node, and fails over to the next.
  class Cluster
    # With either header, a node refuses a request whose idempotency key a proxy has removed.
    REQUIRES_KEY = { "Content-Type" => "application/json; action=Idempotency-Key",
                     "Drystone-Requires" => "Idempotency-Key" }.freeze

    def self.from_env
      endpoints, token, ca_file = %w[ENDPOINTS TOKEN CA].map do |name|
        value = ENV.fetch("DRYSTONE_#{name}", "").strip
        value unless value.empty?
      end
      new((endpoints || DEV_CLUSTER).split(",", -1).map { Node.new(_1.strip, ca_file) }, token)
    end

    # @param nodes [Array<Node>]
    # @param token [String, nil]
    def initialize(nodes, token)
      raise PermanentError, "DRYSTONE_TOKEN has several lines" if token&.match?(/[\r\n]/)

      @nodes = nodes
      @mutex = Mutex.new
      @headers = { "Content-Type" => "application/json",
                   "Drystone-Timeout" => "#{TIMEOUT_SECONDS}s",
                   "Drystone-Worker" => "#{Socket.gethostname}:#{Process.pid}" }
      @headers["Authorization"] = "Bearer #{token}" if token
    end

    def size = @nodes.size

    # The default would put the token into logs.
    def inspect = "#<#{self.class}>"

    def post_to_stack(stack, operation, key: nil, **body)
      name = URI.encode_www_form_component(stack).gsub("+", "%20")
      post("/v1/stacks/#{name}/#{operation}", body, key:)
    end

    # Sends a request once, to the first endpoint that is not misconfigured. After an error, the
    # backoff is over, and the caller may retry. EndpointError means that every endpoint has one.
    #
    # @param key [String, nil] the idempotency key
    # @param timeout [Numeric] the seconds after which a silent node counts as hanging
    # @return [Hash] the reply
    # @raise [LeaseLostError, TransientError, PermanentError]
    def post(path, body, key: nil, timeout: TIMEOUT_SECONDS + 2)
      untried ||= @mutex.synchronize { @nodes.dup }
      node = untried.shift
      node.post(path, JSON.generate(body), headers(key), timeout)
    rescue TransientError, PermanentError => e
      leave(node, e)
      Sidekiq.logger.warn("POST #{path} failed: #{e.message}")
      retry if e.is_a?(EndpointError) && untried.any?
      sleep(rand(RETRY_SECONDS))
      raise
    end

    # @raise [EndpointError] the latest one that any endpoint has caused
    def check_endpoints
      raise @endpoint_error if @endpoint_error
    end

    private

    def headers(key)
      key ? @headers.merge(REQUIRES_KEY, "Idempotency-Key" => key) : @headers
    end

    def leave(node, error)
      @endpoint_error = error if error.is_a?(EndpointError)
      node.close_idle_connections # A load balancer may then choose another node.
      @mutex.synchronize { @nodes.rotate! if @nodes.first == node }
    end
  end

  # A connection that sends no token unencrypted to a port that requires TLS, as it would if
  # DRYSTONE_CA was forgotten. Net::HTTP reconnects by itself, and the node may have restarted with
  # TLS by then, so each connect begins with a request without the token.
  class Connection < Net::HTTP
    LOOPBACK = /\A(localhost|127\.[0-9.]+|::1)\z/

    # The path of /livez, if the requests have a token.
    attr_writer :check_path

    private

    def connect
      check_plain_port if @check_path && !use_ssl? && !LOOPBACK.match?(address)
      super
    end

    def check_plain_port
      response = request_without_token
      status = response.code.to_i
      return if accepts_plain?(status, response["Location"].to_s)

      message = "http://#{address}:#{port}: status #{status}: #{response.body.to_s[0, 200].inspect}"
      raise NotAppliedError, message if [408, 429].include?(status) || status >= 500

      raise EndpointError, "#{message}. If the port requires TLS, set DRYSTONE_CA."
    end

    def request_without_token
      timeouts = { open_timeout:, read_timeout: open_timeout, max_retries: 0 }
      Net::HTTP.start(address, port, nil, **timeouts) { _1.get(@check_path) }
    end

    # A proxy may hide /livez, or require a login for it. Its 502 reveals nothing about the node.
    def accepts_plain?(status, location)
      status < 400 ? !location.start_with?("https:") : [401, 403, 404].include?(status)
    end
  end

  # The connections to one node. They are pooled, since Sidekiq replaces a thread whose job fails.
  class Node
    # @param endpoint [String] host:port or a URL
    # @param ca_file [String, nil]
    def initialize(endpoint, ca_file)
      @url = URI(endpoint.include?("://") ? endpoint : "http#{'s' if ca_file}://#{endpoint}")
      raise URI::InvalidURIError unless @url.is_a?(URI::HTTP) && !@url.host.to_s.empty?

      @certificates = ca_file && OpenSSL::X509::Store.new.add_file(ca_file)
      @mutex = Mutex.new
      @idle = []
    rescue URI::Error
      raise PermanentError, "DRYSTONE_ENDPOINTS: #{endpoint.inspect} is neither host:port nor a URL"
    rescue OpenSSL::X509::StoreError => e
      raise PermanentError, "cannot load DRYSTONE_CA from #{ca_file}: #{e.message}"
    end

    def post(path, body, headers, timeout)
      connection = take_connection(timeout)
      connection.check_path = "#{prefix}/livez" if headers.key?("Authorization")
      reply = parse(exchange(connection, prefix + path, body, headers))
      @mutex.synchronize { @idle.push(connection) }
      reply
    ensure
      connection.finish if !reply && connection&.started?
    end

    def close_idle_connections
      @mutex.synchronize { @idle.slice!(0..) }.each(&:finish)
    end

    private

    def prefix = @url.path.chomp("/")

    def take_connection(timeout)
      connection = @mutex.synchronize { @idle.pop } || new_connection
      connection.open_timeout = [timeout, TIMEOUT_SECONDS].min
      connection.read_timeout = timeout
      connection
    end

    def new_connection
      connection = Connection.new(@url.hostname, @url.port, nil)
      connection.use_ssl = @url.scheme == "https"
      connection.cert_store = @certificates
      connection.keep_alive_timeout = 15
      connection.write_timeout = TIMEOUT_SECONDS
      connection
    end

    def exchange(connection, path, body, headers)
      Thread.handle_interrupt(QuietError => :immediate) do
        connection.start unless connection.started?
        connection.post(path, body, headers)
      end
    rescue QuietError, EndpointError, NotAppliedError
      raise
    rescue StandardError => e
      raise connection_error(e, connection.started?)
    end

    def connection_error(error, connected)
      case error.message
      when /certificate verify failed|does not match the server certificate/
        EndpointError.new("#{@url}: #{error.message}. Check DRYSTONE_CA.")
      when /wrong version number/
        EndpointError.new("#{@url} does not use TLS. Use http://.")
      else
        (connected ? TransientError : NotAppliedError).new("#{@url}: #{error.message}")
      end
    end

    def parse(response)
      status = response.code.to_i
      body = response.body.to_s
      reply = parse_object(body)
      return reply if status == 200 && !reply.empty?

      detail = reply["code"] ? reply.values_at("code", "detail", "next").join(" ") : body[0, 200]
      raise error_class(status, reply), "#{@url}: status #{status}: #{detail.inspect}"
    end

    def parse_object(body)
      Hash.try_convert(JSON.parse(body)) || {}
    rescue JSON::ParserError
      {}
    end

    def error_class(status, reply)
      code = reply["code"]
      return LeaseLostError if %w[lease_lost no_such_stack].include?(code)
      return TableFullError if code == "table_full"
      if transient?(status, code)
        return reply["outcome"] == "not_applied" ? NotAppliedError : TransientError
      end

      status == 404 || [nil, "tls_required"].include?(code) ? EndpointError : PermanentError
    end

    # Net::HTTP reports no error for a truncated body, which therefore arrives with status 200.
    def transient?(status, code)
      [200, 408, 429].include?(status) || status >= 500 || code == "outcome_unknown"
    end
  end
end

# The rest of this file protects the jobs in Sidekiq's sorted sets: schedule, retry and dead.
class LeaseFetch
  private_class_method def self.protect_sets(config)
    Scheduler.use_at_launch(Sidekiq::VERSION.to_i >= 7 ? config : config.options)
    Sidekiq::JobRetry.prepend(RetryGuard)
  end

  # A job in one of Sidekiq's sorted sets, with the score that it had when it was read.
  class Entry
    CLAIM_SECONDS = 30 # the TTL of a lock, and the most by which a claim postpones a job
    MAX_KEY_BYTES = 512

    # Gives the first due job that is not locked a later score, and returns it.
    CLAIM = <<~LUA
      for rank = 0, math.huge do
        local job = redis.call("ZRANGEBYSCORE", KEYS[1], "-inf", ARGV[1], "LIMIT", rank, 1)[1]
        if not job then return false end
        if redis.call("EXISTS", KEYS[1] .. ":moving:" .. redis.sha1hex(job)) == 0 then
          redis.call("ZADD", KEYS[1], ARGV[2], job)
          return job
        end
      end
    LUA
    # The holder of the lock gets it again, because a client resends a script after a lost reply.
    LOCK = <<~LUA
      if tonumber(redis.call("ZSCORE", KEYS[1], ARGV[1])) ~= tonumber(ARGV[2]) then return 0 end
      redis.call("SET", KEYS[2], ARGV[3], "NX", "EX", ARGV[4])
      return redis.call("GET", KEYS[2]) == ARGV[3] and 1 or 0
    LUA
    # A job that has been scheduled again for another time stays.
    REMOVE = <<~LUA
      if tonumber(redis.call("ZSCORE", KEYS[1], ARGV[1])) == tonumber(ARGV[2]) then
        redis.call("ZREM", KEYS[1], ARGV[1])
      end
    LUA
    # This script finds the job by its digest, because a request cannot hold two copies of the
    # largest job. The removal comes last, because a script keeps the writes before an error.
    MOVE = <<~LUA.freeze
      local digest = ARGV[1]
      if redis.call("EXISTS", KEYS[2]) == 1 then return end
      for _, job in ipairs(redis.call("ZRANGEBYSCORE", KEYS[1], ARGV[2], ARGV[2])) do
        if redis.sha1hex(job) == digest then
          local i = 3
          while ARGV[i] do
            redis.call(unpack(ARGV, i + 1, i + ARGV[i]))
            i = i + ARGV[i] + 1
          end
          ARGV[1] = job
          #{REMOVE}
        end
      end
    LUA

    # Postpones a job that was due at the given time, so that no other process takes it meanwhile.
    #
    # @return [Entry, nil]
    def self.claim(set, due_at)
      score = Time.now.to_f + [LeaseFetch.lease_seconds, CLAIM_SECONDS].min
      text = Sidekiq.redis { _1.call("EVAL", CLAIM, 1, set, due_at, score) }
      new(set, text, score) if text
    end

    attr_reader :set, :text

    def initialize(set, text, score)
      @set = set
      @text = text
      @score = score
    end

    # @return [Hash, nil] the job, or nil if Sidekiq's client can never push it
    def parse
      job = Sidekiq.load_json(text)
      normalized = Sidekiq::Client.new.normalize_item(job.dup)
      Sidekiq.dump_json(normalized) # A parser accepts more, such as text that is not UTF-8.
      job if "queue:#{normalized['queue']}".bytesize <= MAX_KEY_BYTES
    rescue StandardError # These calls send no request, so no error of theirs is transient.
      nil
    end

    # Runs Redis commands and removes a claimed job, in one write, which the cluster also accepts at
    # its quota. It does nothing if the job is gone, locked or rescheduled, so a resend is safe.
    def move(commands)
      run(MOVE, [set, lock], digest, @score, *commands.flat_map { [_1.size, *_1] })
    end

    # Yields to a block that stores the job elsewhere, and removes the job afterwards. It reports
    # false without yielding if the job is gone, or another process is moving it.
    def transfer(&)
      return false if run(LOCK, [set, lock], text, @score, SecureRandom.hex, CLAIM_SECONDS).zero?

      begin
        remove unless valid? # An invalid entry would otherwise stop every "Retry All".
        Hiding.hide(self, &)
        remove
      ensure
        Sidekiq.redis { _1.call("DEL", lock) }
      end
      true
    end

    private

    # Reports whether the entry is a job at all. Unlike parse, it accepts a job that no push can
    # accept, because an operator can still repair such a job.
    def valid?
      Sidekiq::Client.new.validate(Sidekiq.load_json(text))
      true
    rescue JSON::ParserError, ArgumentError, EncodingError
      false
    end

    def digest = Digest::SHA1.hexdigest(text)
    def lock = "#{set}:moving:#{digest}"
    def remove = run(REMOVE, [set], text, @score)

    def run(script, keys, *arguments)
      Sidekiq.redis { _1.call("EVAL", script, keys.size, *keys, *arguments) }
    end
  end

  # Moves scheduled jobs and retries to their queues when they are due. Sidekiq's own class removes
  # a job, and then pushes it. This class claims the job, runs the client middleware, and then
  # removes and pushes the job in one write. After a failure, the job is due when its claim ends.
  class Scheduler
    # Records the commands that Sidekiq's client would send in a pipeline.
    class Recorder < BasicObject
      def initialize(commands) = @commands = commands
      def call(*command) = @commands.push(command.flatten)
      def method_missing(name, *arguments) = call(name.to_s, *arguments)
      def respond_to_missing?(*) = true
    end

    # Builds a push as the installed version of Sidekiq does, and keeps its commands.
    class Client < Sidekiq::Client
      # @return [Array<Array>] the commands, or none if a middleware has dropped the job
      def commands_for(job)
        @commands = []
        push(job)
        @commands
      end

      private

      def raw_push(payloads) = atomic_push(Recorder.new(@commands), payloads)
    end

    # Makes this class the scheduler after the last startup hook, unless the project has its own.
    def self.use_at_launch(options)
      Sidekiq::Launcher.prepend(Module.new do
        define_method(:initialize) do |*arguments, **keywords|
          options[:scheduled_enq] = Scheduler if Scheduler.replaces?(options[:scheduled_enq])
          super(*arguments, **keywords)
        end
      end)
    end

    # Reports whether the configured class is Sidekiq's own, without patches.
    def self.replaces?(configured)
      enq = Sidekiq::Scheduled::Enq
      files = %i[enqueue_jobs zpopbyscore].map { enq.instance_method(_1).source_location&.first }
      [nil, enq].include?(configured) &&
        files.all?(Sidekiq::Scheduled.const_source_location(:SETS).first)
    end

    def initialize(_config = nil) = @done = false
    def terminate = @done = true

    # Each pass takes only the jobs that were due at its start, so no set starves the other. A pass
    # with a failure is the last of the poll, and raises one error for Sidekiq's error handlers.
    def enqueue_jobs(sets = Sidekiq::Scheduled::SETS)
      @failure = nil
      loop do
        due_at = Time.now.to_f
        break if sets.sum { enqueue_due(_1, due_at) }.zero? || @failure
      end
      return unless @failure

      raise TransientError, escape("a due job will be retried: #{@failure.message}"),
            cause: @failure
    end

    private

    # Returns the number of jobs that it has claimed.
    def enqueue_due(set, due_at)
      count = 0
      while !@done && (entry = Entry.claim(set, due_at))
        enqueue(entry)
        count += 1
      end
      count
    end

    # No error of a middleware may end the thread, or its job would stop every process's scheduler.
    def enqueue(entry)
      job = entry.parse
      job ? entry.move(Hiding.hide(entry) { Client.new.commands_for(job) }) : bury(entry)
    rescue Exception => e # rubocop:disable Lint/RescueException
      @failure ||= e
      Sidekiq.logger.warn("cannot enqueue job #{escape(job&.[]('jid'))} of #{entry.set}, " \
                          "so it will be retried: #{e.class}: #{escape(e.message)}")
    end

    # An error may quote a job's data, which must stay text in a log.
    def escape(text) = text.to_s.scrub.gsub(/[[:cntrl:]]/) { _1.dump[1...-1] }

    def bury(entry)
      entry.move([["ZADD", "dead", Time.now.to_f, entry.text]])
      Sidekiq.logger.error("moved an entry of #{entry.set} to the dead set: it is not a valid job")
    end
  end

  # Hides a job from Sidekiq's API while it passes the client middleware. Otherwise, a middleware
  # that looks for duplicates would find the job itself, and drop or delete it.
  module Hiding
    def self.hide(entry)
      outer = Thread.current.thread_variable_get(:lease_fetch_claim)
      Thread.current.thread_variable_set(:lease_fetch_claim, [entry.set, entry.text])
      yield
    ensure
      Thread.current.thread_variable_set(:lease_fetch_claim, outer)
    end

    def each = super { yield _1 unless hidden?(_1) }
    def fetch(*) = super.reject { hidden?(_1) }
    def find_job(_jid) = super.then { _1 unless hidden?(_1) }
    def scan(*) = block_given? ? super { yield _1 unless hidden?(_1) } : super

    private

    def hidden?(job) = Thread.current.thread_variable_get(:lease_fetch_claim) == [name, job&.value]
  end

  # Sidekiq's API and Web UI also remove a job before they retry, enqueue or kill it. They run in
  # processes that never call install, so loading this file changes them.
  module Transfers
    # Sidekiq 7.3 and later use this method for retry_all and kill_all.
    def pop_each
      rank = 0
      errors = []
      size.times do
        text, score = Sidekiq.redis { _1.call("ZRANGE", name, rank, rank, "WITHSCORES") }.flatten
        break unless text

        rank += 1 unless defer_error(errors) { transfer(text, score) { yield text, score } }
      end
      raise errors.first if errors.any?
    end

    # JobSet#each corrects its pages by @_size.
    def transfer(text, score, &)
      Entry.new(name, text, score).transfer(&).tap { |moved| @_size -= 1 if moved }
    end

    # Earlier versions retry the jobs one by one, until the set is empty.
    unless Sidekiq::JobSet.method_defined?(:pop_each)
      [Sidekiq::RetrySet, Sidekiq::DeadSet].each do |set|
        set.remove_method(:retry_all)
        set.define_method(:retry_all) do
          errors = []
          each { |job| defer_error(errors) { job.retry } } while errors.empty? && size.positive?
          raise errors.first if errors.any?
        end
      end
    end
    Sidekiq::JobSet.prepend(self, Hiding)
    # This method is replaced in its class, so that the modules that gems prepend still wrap it.
    Sidekiq::SortedEntry.class_eval do
      remove_method :remove_job

      private

      def remove_job = parent.transfer(value, score) { yield value }
    end

    private

    # A job that fails stays in its set, where it must not stop every "Retry All".
    def defer_error(errors)
      yield
    rescue StandardError => e
      size # In an outage, this raises, so that the other jobs do not each wait for their timeout.
      errors[0] ||= e
      false
    end
  end

  # If Sidekiq cannot store a job's retry or dead entry, it ends the thread without an ack. But it
  # acknowledges a job that has the option retry only from its class, as the jobs of producers in
  # other languages may. This module treats such a job like the others.
  module RetryGuard
    # JobRetry#global lets this class pass, because it is a Handled.
    class NotStoredError < Sidekiq::JobRetry::Handled; end

    def global(*)
      super
    rescue NotStoredError => e
      raise e.cause
    end

    def local(_job, text, _queue)
      failure = nil
      super do
        yield
      rescue StandardError => e
        raise failure = e
      end
    rescue StandardError => e
      raise if e.equal?(failure) || e.is_a?(Sidekiq::JobRetry::Handled)

      raise Sidekiq.load_json(text)["retry"] ? e : NotStoredError
    end
  end
end
