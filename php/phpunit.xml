<?xml version="1.0"?>
<phpunit bootstrap="tests/bootstrap.php" cacheResult="false" failOnRisky="true" failOnWarning="true">
    <testsuite name="agent">
        <directory>tests</directory>
    </testsuite>
    <!-- These groups need a database server. TestPHPUnit in e2e/agent runs them. -->
    <groups>
        <exclude>
            <group>mysql</group>
            <group>pgsql</group>
            <group>transaction</group>
        </exclude>
    </groups>
</phpunit>
