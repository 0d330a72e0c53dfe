<?php
// Routes with WordPress's own rewrite rules, request parser, sanitizers and REST server. It loads
// nothing else and has no database, so that a request takes less than a millisecond.
const ABSPATH = '/usr/share/wordpress/', WPINC = 'wp-includes', WP_DEBUG = false;

require __DIR__ . '/respond.inc';
foreach ([
    'load', 'plugin', 'functions', 'formatting', 'kses', 'link-template', 'post', 'taxonomy', 'rewrite', 'rest-api',
    'class-wp', 'class-wp-error', 'class-wp-list-util', 'class-wp-matchesmapregex', 'class-wp-rewrite',
    'rest-api/class-wp-rest-request', 'rest-api/class-wp-rest-server',
] as $file) {
    require ABSPATH . WPINC . "/$file.php";
}

function __($text)
{
    return $text;
}

$options = [
    'home' => 'http://shop.example' . (basename(__DIR__) === 'shop' ? '/shop' : ''),
    'blog_charset' => 'UTF-8',
    'permalink_structure' => '/blog/%postname%/',
];
add_filter('pre_option', fn ($value, $name) => $GLOBALS['options'][$name] ?? '', 10, 2);

wp_fix_server_vars();
wp_magic_quotes();
$wp_post_types = $wp_taxonomies = [];
$wp = new WP();
$wp_rewrite = new WP_Rewrite();
$wp_rewrite->use_verbose_page_rules = false; // assume that every page exists
rest_api_init();
add_rewrite_endpoint('wc-api', EP_ALL);

// The first request saves the rules.
$rules = $_SERVER['DOCUMENT_ROOT'] . '/rules.inc';
if (!is_file($rules)) {
    $wp_rewrite->matches = 'matches';
    $draft = $rules . getmypid(); // another request must not read half of the file
    file_put_contents($draft, '<?php return ' . var_export($wp_rewrite->rewrite_rules(), true) . ';');
    rename($draft, $rules);
}
$options['rewrite_rules'] = require $rules;
$wp->parse_request();

// WooCommerce sanitizes a name from the query differently than one from the path.
$gateway = empty($_GET['wc-api']) ? $wp->query_vars['wc-api'] ?? '' : sanitize_key(wp_unslash($_GET['wc-api']));
if (strtolower(sanitize_text_field($gateway)) === 'wc_pay') {
    respond('gateway');
}
if (sanitize_text_field(wp_unslash($_GET['give-listener'] ?? '')) === 'stripe') {
    respond('listener');
}

$route = $wp->query_vars['rest_route'] ?? null;
if (is_string($route)) {
    $server = new class extends WP_REST_Server {
        public function handlerOf(string $route): ?string
        {
            $match = $this->match_request_to_handler(new WP_REST_Request('POST', untrailingslashit($route)));
            return is_wp_error($match) ? null : $match[1]['name'] ?? null;
        }
    };
    foreach (['hook' => '/acme/v1/hook', 'tenant' => '/acme/v1/hooks/[^/]+'] as $name => $pattern) {
        $server->register_route('acme/v1', $pattern, [['methods' => 'POST', 'callback' => null, 'name' => $name]]);
    }
    if ($name = $server->handlerOf($route)) {
        respond($name);
    }
}
respond(null);
