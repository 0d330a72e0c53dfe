<?php
// Prints the sites of a WordPress installation as JSON, including the signing secrets of WooCommerce's
// Stripe plugin, and the webhook ID of its PayPal plugin. The arguments are the path of wp-load.php and
// one of its host names.
define('SHORTINIT', true);     // do not load plugins or themes
define('WP_INSTALLING', true); // do not redirect if the host is not a site
$_SERVER['HTTP_HOST'] = $argv[2];
$_SERVER['REQUEST_URI'] = '/';
require $argv[1];

$describe = function (int $id, array $networkPlugins) use ($wpdb) {
    // Read the table, because an object cache may be out of date for the command line.
    $text = function (string $name) use ($wpdb, $id): ?string {
        $table = $wpdb->get_blog_prefix($id) . 'options';

        return $wpdb->get_var("SELECT option_value FROM $table WHERE option_name = '$name'");
    };
    $option = function (string $name) use ($text) {
        $value = maybe_unserialize($text($name));

        return is_array($value) ? $value : [];
    };
    $stripe = $option('woocommerce_stripe_settings');
    $secret = function ($value) {
        return is_string($value) && preg_match('/^whsec_[!-~]{16,200}$/D', $value) ? $value : '';
    };

    return [
        'id' => $id,
        'plugins' => array_map('dirname', array_merge(array_values($option('active_plugins')), $networkPlugins)),
        'pluginFolder' => defined('WP_PLUGIN_DIR') ? WP_PLUGIN_DIR : WP_CONTENT_DIR . '/plugins',
        'stripe' => [
            'live' => $secret($stripe['webhook_secret'] ?? ''),
            'test' => $secret($stripe['test_webhook_secret'] ?? ''),
            'agentic' => $secret($text('wc_stripe_agentic_commerce_webhook_secret')),
        ],
        'payPalWebhookID' => (string) ($option('ppcp-webhook')['id'] ?? ''),
    ];
};

if (! is_multisite()) {
    exit("\n" . json_encode([$describe(1, [])]) . "\n");
}

$sites = [];
foreach ($wpdb->get_results("SELECT * FROM $wpdb->blogs WHERE deleted = 0 ORDER BY blog_id") as $site) {
    $shared = get_network_option($site->site_id, 'active_sitewide_plugins');
    $sites[] = ['domain' => $site->domain, 'path' => $site->path] + $describe((int) $site->blog_id, array_keys($shared ?: []));
}
echo "\n", json_encode($sites), "\n";
