<?xml version="1.0"?>
<ruleset name="oncegate">
    <file>.</file>
    <file>../e2e/cluster/shop/app/app/Jobs</file>
    <file>../e2e/cluster/shop/app/bootstrap/providers-laravel8.php</file>
    <file>../e2e/cluster/shop/app/config/queue.php</file>
    <file>../e2e/containers/testdata/worker</file>
    <exclude-pattern>*/vendor/*</exclude-pattern>
    <arg name="extensions" value="php"/>
    <arg value="s"/>

    <rule ref="PSR12"/>

    <!-- Apps load the client with a single require. -->
    <rule ref="PSR1.Classes.ClassDeclaration.MultipleClasses">
        <exclude-pattern>Client.php</exclude-pattern>
    </rule>
    <!-- Laravel 8 finds a migration by its global class. -->
    <rule ref="PSR1.Classes.ClassDeclaration.MissingNamespace">
        <exclude-pattern>*/migrations/*</exclude-pattern>
    </rule>
    <rule ref="PSR1.Files.SideEffects">
        <exclude-pattern>tests/server.php</exclude-pattern>
    </rule>
</ruleset>
