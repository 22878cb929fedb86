<?php
// The producer and the worker of Symfony Messenger, as jobProgram in failover_libraries_test.go describes them.
require 'Symfony/Component/Messenger/autoload.php';

use Symfony\Component\Messenger\Bridge\Redis\Transport\{Connection, RedisTransport};
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\{Envelope, MessageBus, Worker};

final class Job
{
    public function __construct(public int $number) {}
}

function findMaster(): string
{
    foreach (explode(',', getenv('NODES')) as $node) {
        [$host, $port] = explode(':', $node);
        try {
            if ($master = @(new RedisSentinel("tls://$host", (int) $port, 3, null, 0, 3))->getMasterAddrByName('drystone')) {
                return implode(':', $master);
            }
        } catch (RedisException $error) {
            error_log("$node: {$error->getMessage()}");
        }
    }
    throw new RuntimeException('no sentinel names a master');
}

function connect(): RedisTransport
{
    [$node, $token, $consumer] = [findMaster(), rawurlencode(getenv('TOKEN')), getmypid()];
    $dsn = "rediss://$token@$node/jobs/workers/$consumer?dbindex=1&delete_after_ack=true";
    return new RedisTransport(Connection::fromDsn($dsn, ['redeliver_timeout' => 5, 'claim_interval' => 500]));
}

if ($argv[1] === 'worker') {
    $run = function (Job $job) {
        usleep(5000);
        echo "ran $job->number\n";
    };
    $bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Job::class => [$run]]))]);
    (new Worker(['jobs' => connect()], $bus))->run(['sleep' => 20000]);
    exit;
}
while (fscanf(STDIN, '%d', $number) === 1) {
    try {
        ($transport ??= connect())->send(new Envelope(new Job($number)));
        echo "acknowledged $number\n";
    } catch (Exception $error) {
        error_log("enqueue: {$error->getMessage()}");
        $transport = null;
        echo "failed $number\n";
    }
}
