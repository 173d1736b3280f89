<?php
// Commits 20 rows through PDO, freeing each statement inside its transaction.
$db = new PDO('pgsql:');
for ($i = 0; $i < 20; $i++) {
    $id = uniqid('', true);
    try {
        $db->beginTransaction();
        $db->prepare('insert into driven values (?)')->execute([$id]);
        $db->commit();
        echo "A $id\n";
    } catch (PDOException $error) {
        echo 'E ', json_encode($error->getMessage()), "\n";
        if ($db->inTransaction()) $db->rollBack();
    }
}
