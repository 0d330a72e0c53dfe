<?php
// Prints the sites of a WordPress installation as JSON, including the signing secrets of WooCommerce's
// Stripe plugin. The arguments are the path of wp-load.php and one of its host names.
define('SHORTINIT', true);     // do not load plugins or themes
define('WP_INSTALLING', true); // do not redirect if the host is not a site
$_SERVER['HTTP_HOST'] = $argv[2];
$_SERVER['REQUEST_URI'] = '/';
require $argv[1];

$describe = function (int $id, array $networkPlugins) use ($wpdb) {
    // Read the table, because an object cache may be out of date for the command line.
    $option = function (string $name) use ($wpdb, $id) {
        $table = $wpdb->get_blog_prefix($id) . 'options';
        $value = maybe_unserialize($wpdb->get_var("SELECT option_value FROM $table WHERE option_name = '$name'"));

        return is_array($value) ? $value : [];
    };
    $stripe = $option('woocommerce_stripe_settings');
    $secret = function (string $name) use ($stripe) {
        $value = $stripe[$name] ?? '';

        return is_string($value) && preg_match('/^whsec_[!-~]{16,200}$/D', $value) ? $value : '';
    };

    return [
        'id' => $id,
        'plugins' => array_map('dirname', array_merge(array_values($option('active_plugins')), $networkPlugins)),
        'pluginFolder' => defined('WP_PLUGIN_DIR') ? WP_PLUGIN_DIR : WP_CONTENT_DIR . '/plugins',
        'stripe' => ['live' => $secret('webhook_secret'), 'test' => $secret('test_webhook_secret')],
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
