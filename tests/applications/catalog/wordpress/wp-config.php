<?php
// Takes the settings from the environment, as the usual image does.
function setting($name, $default) {
    return getenv("WORDPRESS_$name") ?: $default;
}

define('DB_HOST', setting('DB_HOST', 'mysql'));
define('DB_USER', setting('DB_USER', 'example username'));
define('DB_PASSWORD', setting('DB_PASSWORD', 'example password'));
define('DB_NAME', setting('DB_NAME', 'wordpress'));
define('DB_CHARSET', setting('DB_CHARSET', 'utf8'));
define('AUTH_KEY', setting('AUTH_KEY', 'put your unique phrase here'));
$table_prefix = setting('TABLE_PREFIX', 'wp_');
if (setting('HOME', '')) {
    define('WP_HOME', setting('HOME', ''));
}
if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}
// The cluster reaches no other site.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
require_once ABSPATH . 'wp-settings.php';
